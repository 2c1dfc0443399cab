import { getErrorMessage } from '../lib/error-message.ts'
import { escapeControls } from '../lib/escape.ts'
import { fetchOutside } from '../lib/outside.ts'
import { say } from '../lib/say.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { addEarlierResults } from './news.ts'
import { buildOverview } from './overview.ts'
import type { Run } from './read-run.ts'
import { renderPlainText } from './section.ts'

/**
 * Reads the URL of the Slack-compatible webhook for `--notify`. The URL is a secret, so it comes
 * from the environment: command-line options are recorded.
 * @throws {WrongInput} when `DRILL_NOTIFY` is not a URL
 */
export function readNotifyAddress(): string {
  const { DRILL_NOTIFY = '' } = process.env
  if (URL.canParse(DRILL_NOTIFY)) return DRILL_NOTIFY
  throw new WrongInput(
    '--notify needs the URL of a webhook in the environment variable DRILL_NOTIFY',
  )
}

/**
 * Sends the result of a run to the webhook. On GitHub Actions, also prints an annotation for each
 * problem and for each reason why scenarios did not pass.
 */
export async function announce(run: Run, address: string | undefined): Promise<void> {
  const { title, sentences, counts, about, failures, qualified } = buildOverview(
    address ? addEarlierResults(run) : run,
  )
  const { env } = process
  if (env.GITHUB_ACTIONS === 'true') {
    const annotations = [
      ...run.problems.map(({ kind, text }) => ({ name: `${kind} run`, because: text })),
      ...failures.map(({ names, because, failure }) => ({
        name: names,
        because: `${because}\n${renderPlainText(failure)}`,
      })),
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
  const sentence = sentences.join(' ')
  // The sentence has the reason of the first failure. A fence in the output would end the block.
  const details = failures
    .slice(0, 1)
    .map(
      ({ failure }) => `${FENCE}\n${renderPlainText(failure).replaceAll(FENCE, "'''")}\n${FENCE}`,
    )
  const passes = qualified
    .filter(({ because }) => because !== sentence)
    .map(({ name, result, because }) => `${name} is ${result}. ${because}`)
  const text = [`${title}: ${about}`, `${sentence} ${counts}`, ...passes, ...details, job]
    .join('\n')
    .trim()
  // Slack would interpret `<!channel>` and `<address|text>`.
  await send(address, escapeControls(text).replaceAll('<', '&lt;')).catch((error) => {
    say(`the message was not sent: ${getErrorMessage(error.cause ?? error)}`)
  })
}

const FENCE = '```'

async function send(address: string, text: string): Promise<void> {
  const response = await fetchOutside(address, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ text }),
    signal: AbortSignal.timeout(10_000),
  })
  if (!response.ok) throw new Error(`the webhook responded with ${response.status}`)
}
