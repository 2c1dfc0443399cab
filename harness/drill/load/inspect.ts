import { maskSecrets, Secret } from '../../lib/secret.ts'
import { NotYet, until } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Engine } from '../../sandbox/engine/engine.ts'
import { createTemporary } from '../../sandbox/engine/temporary.ts'
import type { ImageRef } from '../../sandbox/images/images.ts'
import { type Access, buildK6Container, OUTPUT, quoteLog } from './container.ts'
import { checkEndless, type K6Options } from './options.ts'

/** A user's k6 script cannot run. That says nothing about the cluster. */
export class ScriptFailed extends WrongInput {}

const NO_CLUSTER: Access = { url: 'https://balancer:8200', ca: '', token: new Secret('no-token') }

/**
 * Has k6 compile a script in a container without a network, and returns the script's options.
 * @throws {WrongInput} if k6 refuses the script, or it would end too early
 */
export async function inspectScript(
  engine: Engine,
  image: ImageRef,
  script: string,
  {
    access = NO_CLUSTER,
    env = {},
    signal,
  }: { access?: Access; env?: Record<string, string>; signal?: AbortSignal | undefined } = {},
): Promise<K6Options> {
  const command = ['inspect', '--execution-requirements', '--log-format=json']
  const spec = buildK6Container(image, script, access, { command, env })
  await using container = await createTemporary(engine.docker, 'check-k6', spec)
  await container.start()
  const readStatus = async () => {
    const state = await container.state()
    if (state?.running) throw new NotYet('its init code still runs')
    return state?.exitCode
  }
  const status = await until(`k6 compiles ${script}`, readStatus, { withinMs: 60_000, signal })
  const log = maskSecrets(readMessages(await container.logs()), [access.token])
  if (status !== 0) {
    const says = quoteLog(log)
    throw new ScriptFailed(
      `k6 refuses ${script}: ${says}\n${/threshold/.test(says) ? THRESHOLD_HINT : HINT}`,
    )
  }
  // k6 only warns, so a misspelled "thresholds" would remove all limits.
  const [, field] = /unknown fields in the options.*unknown field "(.*?)"/.exec(log) ?? []
  if (field !== undefined) {
    throw new ScriptFailed(
      `${script}: k6 has no option "${field}", and would ignore it; correct its spelling, or remove it from the script's options`,
    )
  }
  const options: K6Options = JSON.parse(String(await container.read(OUTPUT)))
  checkEndless(script, options)
  return options
}

/** Converts k6's JSON log to text. Its raw format omits the field `error`. */
const readMessages = (log: string): string =>
  log.replaceAll(/^\{.*\}$/gm, (line) => {
    const { msg, error }: { msg: string; error?: string } = JSON.parse(line)
    return error === undefined ? msg : `${msg}: ${error}`
  })

const THRESHOLD_HINT = "Write a threshold as 'p(95)<400' or 'rate<0.01'."
const HINT =
  'k6 has no internet access here, and gets only the files that import or open() name with a literal, relative path. See docs/guides/load.md.'
