import { dirname } from 'node:path/posix'
import { SERVICE_UID } from '../../../cluster/disks.ts'
import { mapSshHosts } from '../../../cluster/regions.ts'
import {
  BIN,
  HostUnreachable,
  type Login,
  loginAsRoot,
  PATH,
  type Shell,
} from '../../../cluster/shell.ts'
import { type File, HOME } from '../../../lib/files.ts'
import { shellQuote } from '../../../lib/quoted.ts'
import { formatNodeAddress } from '../../../project/network.ts'
import type { SiteNames } from '../../../spec/site-names.ts'
import type { Container } from '../../engine/containers.ts'
import type { HostContext } from './context.ts'

/** `bin/session`, which carries the streams of `ssh`. */
export const SESSION = `${BIN}/session`
const LOGIN_UID = 1000

type LoginContext = Pick<HostContext, 'cluster' | 'install' | 'state'>

/**
 * Logs in to a node or a load balancer as `site.login`. The first login creates the host's users
 * and installs the stubs.
 * @param user the user to switch to, as with `sudo -i` or `su`: root, or the service user
 * @throws {HostUnreachable} with the message that ssh would print
 */
export async function logIn(
  name: string,
  context: LoginContext,
  user = context.cluster.names.login,
): Promise<Login> {
  const { cluster } = context
  const { names } = cluster
  const host = mapSshHosts(names).get(name) ?? ''
  if (!cluster.data.namespaces.some((each) => each.name === host)) {
    throw new HostUnreachable(`ssh: Could not resolve hostname ${name}: Name or service not known`)
  }
  const refuse = (why: string) =>
    new HostUnreachable(`ssh: connect to host ${name} port 22: ${why}`)
  const isNode = cluster.allNodes.includes(host)
  if (await cluster.isPartitioned(host)) throw refuse('Connection timed out')
  if (isNode && !(await cluster.machine.exists(host))) throw refuse('No route to host')
  const container = await (isNode ? cluster.provideNodeShell(host) : cluster.rootShell(host))
  const setUp = `${buildUsersScript(names, isNode)}\n${buildBackupFolderScript(names)}`
  await prepareOnce(context, container, host, `${setUp}\n${START_SESSIONS} ${host}`)
  return user === 'root'
    ? { ...loginAsRoot(container), enter: [SESSION, 'enter', 'root'] }
    : loginAs(user, names, container)
}

/**
 * Prepares the server's container on the caller's node for `docker exec`.
 * @returns its name for `session open`
 */
export async function enterContainer(context: HostContext): Promise<string> {
  const { cluster, node = '' } = context
  const name = `${node}-inside`
  const container = await cluster.provideExecContainer(node)
  // `docker exec -u` works for a user without a login shell, but `session` needs one.
  const users = buildUsersScript({ ...cluster.names, login: cluster.names.user }, true)
  await prepareOnce(context, container, node, `${users}\n${START_SESSIONS} ${name}`)
  return name
}

/** Installs the stubs and the environment, and runs `script`, once after each boot. */
async function prepareOnce(context: LoginContext, shell: Shell, host: string, script: string) {
  const { cluster, install, state } = context
  const prepare = async () => {
    const environment = formatEnvironment(cluster.names, cluster.allNodes.includes(host))
    await install(shell, host, `printf %s ${shellQuote(environment)} > /etc/environment\n${script}`)
  }
  const key = await shell.bootId()
  const known = state(preparations)
  known.set(key, known.get(key) ?? prepare())
  await known.get(key)
}

const preparations = () => new Map<string, Promise<void>>()

function loginAs(login: string, { user }: SiteNames, container: Container): Login {
  const home = `/home/${login}`
  const owner = login === user ? SERVICE_UID : LOGIN_UID
  const listParentFolders = (path: string): readonly string[] =>
    path.startsWith(`${home}/`) ? [...listParentFolders(dirname(path)), dirname(path)] : []
  const put = (files: readonly File[]) => {
    const own = files.map((file) => {
      return { ...file, owner, path: file.path.replace(new RegExp(`^${HOME}/`), `${home}/`) }
    })
    const folders = new Set(own.flatMap(({ path }) => listParentFolders(path)))
    return container.put(
      own,
      [...folders].map((path) => ({ path, owner })),
    )
  }
  return { shell: container, enter: [SESSION, 'enter', login], put }
}

function formatEnvironment(site: SiteNames, isNode: boolean): string {
  const { environment, paths, tls } = site
  const nodeVariables = environment ?? {
    VAULT_ADDR: formatNodeAddress('127.0.0.1', site),
    ...(tls && { VAULT_CACERT: paths.ca }),
  }
  const variables = Object.entries({ PATH, ...(isNode && nodeVariables) })
  return variables.map(([name, value]) => `${name}="${value}"\n`).join('')
}

/** Builds a script that adds a login user as in cloud images, and the packages' service user. */
function buildUsersScript({ user, login }: SiteNames, isNode: boolean): string {
  const add = (name: string, id: number, options: string) =>
    `id ${name} > /dev/null 2>&1 || { groupadd -f -g ${id} ${name} && useradd -u ${id} -g ${name} ${options} ${name}; }`
  return `set -e
${add(login, login === user ? SERVICE_UID : LOGIN_UID, '-m -s /bin/bash -G adm')}
${isNode ? add(user, SERVICE_UID, '-r -m -s /bin/false') : ''}
echo '${login} ALL=(ALL:ALL) NOPASSWD: ALL' > /etc/sudoers.d/login`
}

/** Builds a script that creates the site's backup folder, if the host lacks it. */
const buildBackupFolderScript = ({ backupFolder, login }: SiteNames): string =>
  backupFolder === undefined
    ? ''
    : `[ -d ${shellQuote(backupFolder)} ] || install -d -o ${login} ${shellQuote(backupFolder)}`

/** Removes the default route to confine the host to the stack, and starts the session server. */
const START_SESSIONS = `ip route flush exact 0.0.0.0/0 || exit
pgrep -f '^[^ ]*python3 .*/session serve' > /dev/null || > /dev/null 2>&1 ${SESSION} serve`
