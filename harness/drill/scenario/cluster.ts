import type { Capabilities, Cluster as Internal } from '../../cluster/cluster.ts'

/**
 * The cluster of a scenario.
 * @example const cluster: Cluster = drill.cluster
 */
export type Cluster = {
  /**
   * The names of the nodes.
   * @example const [first] = drill.cluster.nodes
   */
  readonly nodes: Internal['nodes']
  /**
   * How the cluster was started: `product`, `version`, `seal`, `target`, `monitoring` and
   * `raftMultiplier`.
   * @example const hasKeyShares = drill.cluster.setup.seal === 'shamir'
   */
  readonly setup: Internal['setup']
  /**
   * The `site` of the project: hosts, ports, bucket and service manager.
   * @example const { bucket, service } = drill.cluster.names
   */
  readonly names: Internal['names']
  /**
   * Where a node has its files.
   * @example const { data, audit } = drill.cluster.paths
   */
  readonly paths: Internal['paths']
  /**
   * The root token.
   * @example const env = { VAULT_TOKEN: drill.cluster.rootToken.reveal() }
   */
  readonly rootToken: Internal['rootToken']
  /**
   * The tokens and keys that no file of the run may contain. Add each token or key that your step
   * creates.
   * @example drill.cluster.secrets.push(new Secret('a token of the step'))
   */
  readonly secrets: Internal['secrets']
  /**
   * Waits for an election, and returns the leader.
   * @example const leader = await drill.cluster.waitForLeader()
   */
  readonly waitForLeader: Internal['waitForLeader']
  /**
   * Returns the running nodes other than the leader.
   * @example const [standby] = await drill.cluster.standbys()
   */
  readonly standbys: Internal['standbys']
  /**
   * Returns the Raft voters.
   * @example const voters = await drill.cluster.voters()
   */
  readonly voters: Internal['voters']
  /**
   * Returns the state of each node, such as `leader` or `sealed`, or `undefined` if it is down.
   * @example const state = (await drill.cluster.healths()).get('vault-1')
   */
  readonly healths: Internal['healths']
  /**
   * Waits until all nodes are healthy voters.
   * @example await drill.cluster.waitUntilHealthy()
   */
  readonly waitUntilHealthy: Internal['waitUntilHealthy']
  /**
   * Returns the HTTP API of one node, with a root token of its own.
   * @example await drill.cluster.vault('vault-2').call('GET', 'sys/seal-status')
   */
  vault(node: string): Pick<ReturnType<Internal['vault']>, 'call' | 'withToken'>
  /**
   * Controls the server of a node: `state()`, `logs()`, `start()`, `restart()` and `kill(signal)`.
   * @example const log = await drill.cluster.server('vault-1').logs()
   */
  readonly server: Internal['server']
  /**
   * Sends signals to a server, for a fault that is a function: `stop`, `crash`, `freeze` and `thaw`.
   * @example await drill.cluster.process.stop('vault-1')
   */
  readonly process: Internal['process']
  /**
   * Opens a root shell on a node. Its `script()` returns the output, and throws if the exit status is not 0.
   * @example await (await drill.cluster.rootShell('vault-1')).script('df -h')
   */
  readonly rootShell: Internal['rootShell']
  /**
   * Opens a shell on the host where procedures run.
   * @example await (await drill.cluster.operator()).script('ls ~/runbook')
   */
  readonly operator: Internal['operator']
  /**
   * Returns the version that a node reports.
   * @example const { version } = await drill.cluster.readRelease('vault-1')
   */
  readonly readRelease: Internal['readRelease']
  /**
   * Installs the original release or the `cluster.upgradeTo` release on a node. The node runs that
   * release after its next restart.
   * @example await drill.cluster.release.install('vault-1', drill.upgrade.version)
   */
  readonly release: Internal['release']
  /**
   * Calls back when systemd restarts a server or gives up. Call the returned function to
   * unsubscribe.
   * @example const end = drill.cluster.watchRestarts((node, decision) => drill.note(`${node} ${decision}`))
   */
  readonly watchRestarts: Internal['watchRestarts']
  /**
   * Returns the controls of a capability that the scenario has in `requires`: `certificates`,
   * `monitoring`, `regions` or `workloads`.
   * @example const second = drill.cluster.need('regions').second()
   */
  need<Name extends keyof Offers>(capability: Name): Offers[Name]
}

type Offers = {
  certificates: Pick<Capabilities['certificates'], 'issue'>
  monitoring: Pick<Capabilities['monitoring'], 'prometheus'>
  regions: { second(): Cluster }
  workloads: Pick<Capabilities['workloads'], 'createAccount' | 'getToken' | 'reviewer'>
}
