import { resolveSiteNames } from '../../cluster/cluster.ts'
import type { Target } from '../../cluster/target.ts'

const UNDONE = 'If the drill ends first, the host starts the server again, but cannot unseal it'
const RULES = "in an nftables table of its own. Other ports and the host's own rules stay"

/** The target of live drills: the user's systemd hosts, reached with `ssh` and `sudo`. */
export const SSH: Target = {
  name: 'ssh',
  title: 'your hosts',
  offers: ['process', 'machine', 'partitions'],
  onlyFaults: {
    kill: `kills the server with SIGKILL, and stops its unit. ${UNDONE}`,
    stop: `stops the unit of the server. ${UNDONE}`,
    freeze: 'suspends the server with SIGSTOP',
    isolated: `drops all connections to Vault's ports on the node, and from it to its peers, ${RULES}`,
    partition: `drops Vault's connections between the node and its peers, ${RULES}`,
    'link-cut': `drops Vault's connections between the two nodes, ${RULES}`,
    'one-way': `drops the connections that the node opens to Vault on its peers, ${RULES}`,
    'host-destroyed':
      'kills the server, stops its unit, and moves its Raft data aside. The host stays, and nothing is deleted. Once the repair has begun, only "vault-drill heal" puts the data back',
  },
  warnings: [
    'A step on a node uses the same ssh login as the drill. A step that reboots its own host fails.',
    'Your cloud may replace a host whose health check fails. Suspend that first.',
    '"sudo systemctl stop vault-drill" on any node ends the drill, and a running repair too.',
  ],
  operator: { platform: 'systemd', stubs: [], isReal: true },
  adaptNames: (site) => site,
  listNodeNames: (_, options) => resolveSiteNames(options).hosts,
  lacks: () => undefined,
}
