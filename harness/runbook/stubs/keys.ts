import type { Cluster, ClusterData } from '../../cluster/cluster.ts'
import { type File, HOME } from '../../docker/containers.ts'
import type { Secret } from '../../lib/secret.ts'
import { keysIn, rootTokenIn } from '../../vault/init-output.ts'
import { done, type Stub } from './stub.ts'

/** Token and key shares that the operator has: at first those of the cluster, then those of a new `init`. */
export const knownKeys = ({ data }: Cluster): { now: Pick<ClusterData, 'rootToken' | 'keys'> } => ({
  now: data,
})

export const keys: Stub<readonly string[]> = {
  names: ['new-keys', 'token', 'key'],
  parse: (args, _, name) => [name, ...args],
  async run([name, index], { cluster, input, state }) {
    const known = state(knownKeys)
    if (name === 'token') return done(known.now.rootToken.reveal())
    if (name === 'key') return done(known.now.keys[Number(index)]?.reveal() ?? '')
    const [rootToken = known.now.rootToken] = rootTokenIn(String(input))
    known.now = { rootToken, keys: keysIn(String(input)) }
    cluster.secrets.push(rootToken, ...known.now.keys)
    return done()
  },
}

export const tokenFile = (token: Secret): File => ({
  path: `${HOME}/.vault-token`,
  content: token.reveal(),
  mode: 0o600,
})
