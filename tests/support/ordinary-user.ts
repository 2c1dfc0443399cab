import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { type Ended, runShell, type ShellOptions, shell } from './run-shell.ts'
import { COPY_NODE } from './test-images.ts'

export type OrdinaryUser = Disposable & {
  readonly home: string
  /** An empty folder in `home`, except for the packed file. Scripts start there. */
  readonly project: string
  /** Runs a script as `runShell` does, with only the network settings of this process. */
  readonly run: (script: string, options?: ShellOptions) => Promise<Ended>
  /** Runs a script, and returns its output. @throws if the script fails */
  readonly shell: (script: string, options?: ShellOptions) => Promise<string>
}

/** Without these, the user could not download the packages of an image that the engine lacks. */
const NETWORK_SETTINGS = Object.fromEntries(
  Object.entries(process.env).filter(([name]) =>
    /^(NODE_EXTRA_CA_CERTS|(HTTPS?|NO)_PROXY)$/i.test(name),
  ),
)

/**
 * Creates a new home for a user who has Node, npm and access to Docker, and is not root. If the
 * tests run as root, that user is `nobody`. npm is offline, and installs into the home.
 * @param prepare a script that adds files to the project. It runs as this process's user.
 */
export async function createOrdinaryUser(prepare = ''): Promise<OrdinaryUser> {
  const home = mkdtempSync(join(tmpdir(), 'user-'))
  const project = join(home, 'dr')
  const isRoot = process.getuid?.() === 0
  await shell(`${COPY_NODE}; mkdir dr; cd dr; cp "$PACKED" .\n${prepare}`, home)
  if (isRoot) await shell('chown -R nobody .', home)
  const asUser = isRoot
    ? 'setpriv --reuid nobody --regid "$(stat -c %g /var/run/docker.sock)" --clear-groups'
    : ''

  function run(script: string, { env, ...options }: ShellOptions = {}): Promise<Ended> {
    const variables = Object.entries({
      ...NETWORK_SETTINGS,
      HOME: home,
      PATH: `${home}/local/bin:/usr/local/bin:/usr/bin:/bin`,
      NO_COLOR: '1',
      npm_config_offline: 'true',
      ...(!isRoot && process.env.DOCKER_HOST && { DOCKER_HOST: process.env.DOCKER_HOST }),
      ...env,
    }).map(([name, value]) => shellQuote(`${name}=${value}`))
    const command = `env -i ${variables.join(' ')} bash -ec ${shellQuote(script)}`
    return runShell(`exec ${asUser} ${command}`, project, options)
  }

  return {
    home,
    project,
    run,
    async shell(script, options) {
      const { status, printed } = await run(script, options)
      if (status !== 0) throw new Error(`${script} ended with ${status}:\n${printed}`)
      return printed
    },
    [Symbol.dispose]: () => rmSync(home, { recursive: true }),
  }
}
