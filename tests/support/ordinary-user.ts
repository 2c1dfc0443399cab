import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { type Ended, runShell, type ShellOptions, shell } from './run-shell.ts'
import { COPY_NODE } from './test-images.ts'

export type OrdinaryUser = Disposable & {
  readonly home: string
  /** A new folder in `home`. Scripts start there. */
  readonly project: string
  /** Runs a script as `runShell` does. */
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

const IS_ROOT = process.getuid?.() === 0

/**
 * Creates a new home for a user who has Node, npm and access to Docker, and is not root. If the
 * tests run as root, that user is `nobody`. The project has the packed file. npm is offline, and
 * installs into the home. Scripts get only the network settings of this process.
 * @param prepare a script that adds files to the project. It runs as this process's user.
 */
export async function createOrdinaryUser(prepare = ''): Promise<OrdinaryUser> {
  const home = mkdtempSync(join(tmpdir(), 'user-'))
  await shell(`${COPY_NODE}; mkdir dr; cd dr; cp "$PACKED" .\n${prepare}`, home)
  if (IS_ROOT) await shell('chown -R nobody .', home)
  const asUser = IS_ROOT
    ? 'setpriv --reuid nobody --regid "$(stat -c %g /var/run/docker.sock)" --clear-groups'
    : ''
  return describeUser(home, (script, project, { env, ...options } = {}) => {
    const variables = Object.entries({
      ...NETWORK_SETTINGS,
      HOME: home,
      PATH: `${home}/local/bin:/usr/local/bin:/usr/bin:/bin`,
      NO_COLOR: '1',
      npm_config_offline: 'true',
      ...(!IS_ROOT && process.env.DOCKER_HOST && { DOCKER_HOST: process.env.DOCKER_HOST }),
      ...env,
    }).map(([name, value]) => shellQuote(`${name}=${value}`))
    const command = `env -i ${variables.join(' ')} bash -ec ${shellQuote(script)}`
    return runShell(`exec ${asUser} ${command}`, project, options)
  })
}

/**
 * Returns an ordinary user who has the `vault-drill` that `package.ts` has installed. If the tests
 * do not run as root, that is their own user, whose settings know the way to Docker.
 * @param prepare a script that adds files to the project
 */
export async function createUserWithPackage(prepare = ''): Promise<OrdinaryUser> {
  if (IS_ROOT) {
    return createOrdinaryUser(`ln -s "$(command -v vault-drill)" ../local/bin/\n${prepare}`)
  }
  const home = mkdtempSync(join(tmpdir(), 'user-'))
  await shell(`mkdir dr; cd dr\n${prepare}`, home)
  return describeUser(home, runShell)
}

/** Returns a user whose scripts `runIn` starts in the folder `dr` of `home`. */
export function describeUser(home: string, runIn: typeof runShell): OrdinaryUser {
  const project = join(home, 'dr')
  return {
    home,
    project,
    run: (script, options) => runIn(script, project, options),
    async shell(script, options) {
      const { status, printed } = await runIn(script, project, options)
      if (status !== 0) throw new Error(`${script} ended with ${status}:\n${printed}`)
      return printed
    },
    [Symbol.dispose]: () => rmSync(home, { recursive: true }),
  }
}
