import http from 'node:http'
import { escapeControls } from '../lib/escape.ts'
import { say } from '../lib/say.ts'
import { messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { overviewOf } from './overview.ts'
import type { Run } from './read-run.ts'

/**
 * Where `--notify` sends its message: the webhook of Slack or of a compatible service. The address is
 * a secret, so it is no option: those are in the record of a run.
 * @throws {WrongInput} when the variable has none
 */
export function notifyAddress(): string {
  const { DRILL_NOTIFY = '' } = process.env
  if (URL.canParse(DRILL_NOTIFY)) return DRILL_NOTIFY
  throw new WrongInput('--notify needs the address of a webhook in the variable DRILL_NOTIFY')
}

/**
 * Announces the result of a run: by a message, and on GitHub by an annotation for each problem
 * of the run and each scenario that did not pass.
 */
export async function announce(run: Run, address: string | undefined): Promise<void> {
  const { title, sentence, counts, about, rows } = overviewOf(run)
  const { env } = process
  if (env.GITHUB_ACTIONS === 'true') {
    const annotations = [
      ...run.problems.map(({ kind, text }) => ({ name: `${kind} run`, because: text })),
      ...rows.filter(({ result }) => result !== 'passed'),
    ]
    for (const { name, because } of annotations) {
      const heading = escapeControls(name).replace(/[%\n:,]/g, encodeURIComponent)
      const text = escapeControls(because).replace(/[%\n]/g, encodeURIComponent)
      process.stdout.write(`::error title=${heading}::${text}\n`)
    }
  }
  if (address === undefined) return
  const job = env.GITHUB_RUN_ID
    ? `${env.GITHUB_SERVER_URL}/${env.GITHUB_REPOSITORY}/actions/runs/${env.GITHUB_RUN_ID}`
    : (env.CI_JOB_URL ?? '')
  const text = [`${title}: ${about}`, `${sentence} ${counts}`, job].join('\n').trim()
  // Slack reads `<!channel>` and `<address|text>`.
  await send(address, escapeControls(text).replaceAll('<', '&lt;')).catch((error) => {
    say(`the message was not sent: ${messageOf(error.cause ?? error)}`)
  })
}

async function send(address: string, text: string): Promise<void> {
  // Only for this call: requests to the containers must not use a proxy. Node 24.14 has it.
  const restore = http.setGlobalProxyFromEnv?.()
  try {
    const response = await fetch(address, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ text }),
      signal: AbortSignal.timeout(10_000),
    })
    if (!response.ok) throw new Error(`the webhook responded with ${response.status}`)
  } finally {
    restore?.()
  }
}
