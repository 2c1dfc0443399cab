import type { Secret } from '../../lib/secret.ts'
import type { ImageRef } from '../../sandbox/images/images.ts'
import { readScriptFiles } from './script-files.ts'

export const SUMMARY = '/load/summary.json'
/** The standard output of k6. Its messages, and those of the script, are in the log. */
export const OUTPUT = '/load/output'
/** The metric that counts the exceptions of a script. */
export const EXCEPTIONS = 'vault_drill_exceptions'
/** The start of the line in k6's log that has the exception of `teardown()`. */
export const TEARDOWN_THREW = 'teardown() threw: '
const MAIN = '/load/main.js'
export const FILES = '/load/files/'
const CA = '/load/ca.pem'

/** Logs the version of k6, which is `$0`, and starts it. The engine does not see the token. */
const LAUNCH = `"$0" version
export VAULT_TOKEN="$(cat /load/token)"
exec "$0" "$@" >${OUTPUT}`

/** How a script reaches Vault. */
export type Access = { readonly url: string; readonly ca: string; readonly token: Secret }

type Invocation = {
  readonly command: readonly string[]
  /** These replace the script's options of the same name. */
  readonly options?: object
  readonly env?: Readonly<Record<string, string>>
  /** The exports of the script that k6 runs as iterations, such as `default`. */
  readonly functions?: readonly string[]
}

/** Describes a container in which a command of k6 gets a script. */
export function buildK6Container(
  image: ImageRef,
  script: string,
  { url, ca, token }: Access,
  { command, options = {}, env, functions = [] }: Invocation,
) {
  const files = readScriptFiles(script).map((file) => ({ ...file, path: FILES + file.path }))
  return {
    image: { ...image, entrypoint: ['sh', '-ec', LAUNCH, ...image.entrypoint] },
    command: [...command, '--include-system-env-vars', MAIN],
    env: {
      ...env,
      VAULT_ADDR: url,
      VAULT_CACERT: CA,
      SSL_CERT_FILE: CA,
      K6_NO_USAGE_REPORT: 'true',
      K6_AUTO_EXTENSION_RESOLUTION: 'false',
    },
    files: [
      ...files,
      { path: MAIN, content: buildMainModule(files[0]?.path, options, functions) },
      { path: '/load/token', content: token.reveal(), mode: 0o600 },
      { path: CA, content: ca },
    ],
  }
}

/**
 * Returns the module that k6 runs: the unchanged script, with other options. It notes when each
 * request is sent, because k6 records only the end of one that gets no connection. It catches and
 * counts the exception of an iteration, because k6's log does not say when that iteration began. Its
 * summary omits the result of `setup()`, which often has credentials.
 */
const buildMainModule = (
  path: string | undefined,
  options: object,
  functions: readonly string[],
): string => `
import { b64encode } from 'k6/encoding'
import exec from 'k6/execution'
import http from 'k6/http'
import { Counter } from 'k6/metrics'
import * as script from ${JSON.stringify(path)}

export * from ${JSON.stringify(path)}
${[...new Set(['default', ...functions])].map(exportWatched).join('\n')}
// Unlike "k6 run", "k6 inspect" has no default for the number of virtual users.
const defaults = script.options?.duration || script.options?.iterations ? { vus: 1 } : {}
export const options = { ...defaults, ...script.options, ...${JSON.stringify(options)} }

export function handleSummary({ metrics, root_group }) {
  return { '${SUMMARY}': JSON.stringify({ metrics, root_group }, null, 2) }
}

for (const name of ['get', 'head', 'post', 'put', 'patch', 'del', 'request', 'asyncRequest', 'batch']) {
  const send = http[name]
  http[name] = (...args) => {
    const { metadata } = exec.vu.metrics
    metadata.sent = String(Date.now())
    metadata.lastSent = metadata.sent // stays, and dates the checks of the response
    try {
      return send(...args)
    } finally {
      delete metadata.sent
    }
  }
}

// A k6 that is stopped runs teardown(), and drops its exception.
export async function teardown(data) {
  try {
    await script.teardown?.(data)
  } catch (error) {
    console.error('${TEARDOWN_THREW}' + (error?.stack || error))
  }
}

const exceptions = new Counter('${EXCEPTIONS}')

function watchExceptions(iterate) {
  if (typeof iterate !== 'function') return iterate
  return (data) => {
    const begun = String(Date.now())
    const count = (error) => {
      const text = String(error?.stack || error)
      console.error(text)
      const { metadata } = exec.vu.metrics
      metadata.begun = begun
      metadata.text = b64encode(text, 'rawurl') // k6 escapes no metadata
      exceptions.add(1)
      delete metadata.begun
      delete metadata.text
    }
    try {
      const result = iterate(data)
      return result instanceof Promise ? result.catch(count) : result
    } catch (error) {
      count(error)
    }
  }
}
`

const exportWatched = (name: string, i: number): string =>
  `const watched${i} = watchExceptions(script.${name}); export { watched${i} as ${name} };`

/** The output of `k6 version`. */
const VERSION = /^k6 v(\d\S*).*/m

/**
 * Returns the version in the output of `k6 version`, such as `1.2.3`.
 * @throws {Error} if the log has none
 */
export function readVersion(log: string): string {
  const [, version] = VERSION.exec(log) ?? []
  if (version === undefined) throw new Error(`k6 did not print its version: ${log.slice(0, 200)}`)
  return version
}

/** Returns the end of k6's log in one line, without the paths of the container. */
export const quoteLog = (log: string): string =>
  log
    .replace(VERSION, '')
    .replaceAll('file://', '')
    .replaceAll(FILES, '')
    .replaceAll(MAIN, 'the script')
    .replaceAll(/ Make sure that you've specified the right path.*/g, '') // advice about Docker mounts
    .trim()
    .split(/\s*\n\s*/)
    .slice(-8)
    .join(' ')
    .slice(0, 1000)
