import type { Readable } from 'node:stream'
import type { File } from '../lib/files.ts'
import type { Resolved } from '../lib/http.ts'
import type { Secret } from '../lib/secret.ts'
import type { Alert, MonitoringUrls } from './monitoring.ts'
import type { Pod, PodSpec } from './pod.ts'
import type { Region } from './regions.ts'
import type { Login, ScriptRunner, Shell } from './shell.ts'
import type { Initialized, VaultApi } from './vault/api.ts'

/**
 * The operations that only some targets offer. Other code asks for a capability, never for a target.
 * A `host` is a node, `balancer` or `operator`. An `id` identifies a fault, so that several faults
 * can affect one host. Each method that undoes something is idempotent.
 */
export type CapabilityTable<Cluster> = {
  readonly admin: Initialized
  readonly rootShell: {
    /**
     * Opens a root shell on a node's host, whether its server runs or not. The shell has iptables,
     * and the node's data at `paths.data`.
     */
    open(node: string): Promise<Shell>
  }
  readonly process: {
    /** Returns a node's server process, if it has one. A restart changes the ID. */
    find(node: string): Promise<{ readonly id: string; readonly isFrozen: boolean } | undefined>
    /** Sends SIGKILL, and leaves the server to its service manager. */
    crash(node: string): Promise<void>
    /** Sends SIGTERM, and SIGKILL after 10 s. */
    stop(node: string): Promise<void>
    freeze(node: string): Promise<void>
    thaw(node: string): Promise<void>
  }
  readonly machine: {
    /** Whether the host of a node exists. Its server may be down. */
    exists(node: string): Promise<boolean>
    /** Returns the ID of a node's data disk, if it has one. A new disk has a new ID. */
    findDiskId(node: string): Promise<string | undefined>
    /** Removes the host and its disks. A cluster that `restartsServers` then creates an empty host. */
    destroy(node: string): Promise<void>
    /** Replaces the host with one that has empty disks, and starts its server. */
    provide(node: string): Promise<void>
  }
  readonly power: {
    /** Returns the machine on which a node was last scheduled. Two nodes may share one. */
    findMachine(node: string): Promise<string>
    isOn(machine: string): Promise<boolean>
    turnOff(machine: string): Promise<void>
    turnOn(machine: string): Promise<void>
  }
  readonly firewall: {
    /**
     * Opens a root shell in the host's network namespace, with iptables and Python. A new pod has a
     * new namespace, without the old rules.
     * @throws while the host has no network namespace
     */
    shell(host: string): Promise<ScriptRunner>
    /** Returns the host's address as nodes see it. A new pod gets a new address. */
    ip(host: string): Promise<string>
    /** The address from which the harness polls the nodes. */
    readonly observerIp: string
  }
  readonly partitions: {
    /** Prepares a node for partitions. Call it before the other methods. */
    prepare(node: string): Promise<void>
    add(node: string, id: number, partition: Partition): Promise<void>
    remove(node: string, id: number): Promise<void>
    /** Whether one node can open a connection to another, whose server may be down. */
    connects(from: string, to: string): Promise<boolean>
  }
  readonly shaping: {
    /** Prepares a host for `responseMs`. @throws {WrongInput} if the host has no such link */
    prepare(host: string, to: Destination): Promise<void>
    add(host: string, to: Destination, id: number, shape: Shape): Promise<void>
    remove(host: string, to: Destination, id: number): Promise<void>
    /** Returns the fastest of several round trips of about 1 KB, in milliseconds. */
    responseMs(host: string, to: Destination): Promise<number>
  }
  /** The link from each host to AWS. A blocked link stays blocked when a server or pod restarts. */
  readonly awsLink: {
    /** Prepares a host for AWS faults. Call it before the other methods. */
    prepare(host: string): Promise<void>
    block(host: string, how: Blockage, id: number): Promise<void>
    unblock(host: string, how: Blockage, id: number): Promise<void>
    /** Makes every AWS call of these hosts fail with this error. */
    failWith(hosts: readonly string[], error: AwsError, id: number): Promise<void>
    endFailure(hosts: readonly string[], id: number): Promise<void>
    /** Calls AWS from a host. Returns the HTTP status line, or the name of the error. */
    probe(host: string): Promise<string>
  }
  readonly disk: {
    /** Blocks all writes to a node's data disk, without returning an error. */
    holdWrites(node: string, id: number): Promise<void>
    /** Returns why {@link holdWrites} has had no effect, if the reason is known. */
    whyNotHeld(node: string, id: number): Promise<string | undefined>
    releaseWrites(node: string, id: number): Promise<void>
  }
  readonly memory: {
    /** Sets the cgroup limit of a node's server, without swap. `undefined` lifts it. */
    limit(node: string, bytes: number | undefined): Promise<void>
    /** Returns the limit in bytes, if one is set. */
    getLimit(node: string): Promise<number | undefined>
    /** Whether the server is down because the kernel has killed it for lack of memory. */
    wasKilled(node: string): Promise<boolean>
  }
  readonly certificates: {
    /** Issues a certificate that is valid for 30 days, as `cert.pem` and `key.pem` in `folder`. */
    issue(host: string, folder: string): Promise<readonly File[]>
    /** Issues a node's certificate, and reloads it. A negative lifetime gives an expired one. */
    install(node: string, lifetimeMs?: number): Promise<void>
  }
  readonly balancer: {
    kill(): Promise<void>
    start(): Promise<void>
  }
  readonly pods: {
    /** Returns the UID of a node's pod, if the pod exists. */
    findPodUid(node: string): Promise<string | undefined>
    /** Force-deletes a pod, and returns at once. Its disk stays. */
    delete(node: string): Promise<void>
  }
  readonly namespace: {
    /** Deletes Vault's namespace. Returns when it and its volumes are gone. */
    delete(): Promise<void>
    /** Lists what is left of the namespace, such as `the volume pvc-1`. */
    findRemains(): Promise<readonly string[]>
  }
  readonly rebuild: {
    /** Returns an ID that is unique to this Kubernetes cluster. */
    id(): Promise<string>
    /** Replaces Kubernetes with an empty one, and gives the operator's host its kubeconfig. */
    replace(): Promise<void>
  }
  readonly workloads: {
    /** Vault's Kubernetes namespace. */
    readonly namespace: string
    /** Lists the CronJobs of all namespaces. */
    cronJobs(): Promise<readonly CronJob[]>
    /** Runs a CronJob now. @throws unless the job completes within 2 min */
    runCronJob(job: CronJob, signal: AbortSignal): Promise<void>
    /** Creates a ServiceAccount and its namespace, unless they exist. */
    createAccount(account: ServiceAccount): Promise<void>
    /** Returns `undefined` if the ServiceAccount does not exist. */
    findAccountUid(account: ServiceAccount): Promise<string | undefined>
    /** Returns a token with which the pods of the ServiceAccount log in. */
    getToken(account: ServiceAccount): Promise<Secret>
    /** Returns a token that may call the TokenReview API, and the API server's CA certificate. */
    reviewer(): Promise<{ readonly token: Secret; readonly ca: string }>
  }
  readonly drain: {
    /** `machine` is unset while the pod is not scheduled, and `pod` while it does not exist. */
    getPlacement(node: string): Promise<Placement>
    /** Evicts the pods of one machine after the other, in the background. */
    start(machines: readonly string[]): Promise<void>
    /** Returns the last line that the eviction has printed. */
    lastMessage(): Promise<string>
    isCordoned(machine: string): Promise<boolean>
    /** Ends the eviction, and makes the machines schedulable. */
    end(machines: readonly string[]): Promise<void>
  }
  readonly logins: {
    /**
     * Logs in to a node or a load balancer as `site.login`, and installs the stubs there.
     * @param user the user after `sudo -i` or `su`
     * @throws {HostUnreachable}
     */
    logIn(host: string, context: LoginContext, user?: string): Promise<Login>
  }
  readonly release: {
    /** A sentence for the run's record that describes a side effect of `install`. */
    readonly sideEffect?: string | undefined
    /**
     * Installs a release on a node, and restarts nothing. Where all nodes share one image, the
     * others get it at their next restart too.
     * @throws {Error} if there is no image of that release
     */
    install(node: string, version: string): Promise<void>
  }
  readonly load: {
    /** The load balancer, as the load generator reaches it. */
    readonly balancer: { readonly url: string; readonly ip: string; readonly ca: string }
    /** Creates the load generator in the network of the clients, without starting it. */
    create(spec: LoadSpec): Promise<LoadGenerator>
  }
  /** How the user's application containers join the clients' network and reach Vault. */
  readonly applications: {
    /** The name of the Docker network. */
    readonly network: string
    /** The load balancer, as a container reaches it. */
    readonly url: string
    /** Entries of /etc/hosts that `url` needs: name → address. */
    readonly hosts: Readonly<Record<string, string>>
    /** Creates a pod from local images. After a failure, removing the cluster cleans up. */
    createPod(spec: PodSpec): Promise<Pod>
  }
  readonly monitoring: MonitoringUrls & {
    /** Alerts that fire on the healthy cluster. */
    readonly pending: readonly string[]
    /** Calls `onAlert` for each new notification, until the cluster is removed. */
    receiveAlerts(onAlert: (alert: Alert) => void): Promise<void>
  }
  readonly regions: {
    /** The region of this cluster's nodes. */
    readonly own: Region
    /** The ID of the seal's KMS key, which is the same in both regions. */
    readonly sealKeyId: string
    /** The DNS server's address, and a map from each IP address in its records to its load balancer. */
    readonly dns: {
      readonly server: string
      readonly regions: Readonly<Record<string, Resolved>>
    }
    /** Returns the second region. The caller closes it. */
    second(): Cluster
    /** Returns the region that DNS points to. The caller closes it, unless it is this cluster. */
    serving(): Promise<Cluster>
    /** Makes the DNS server serve the records of Route 53. */
    publishZone(): Promise<void>
    /** Freezes the DNS server, so that queries get no response. */
    freezeDns(): Promise<void>
    thawDns(): Promise<void>
  }
  readonly database: {
    /** A shell on the PostgreSQL host. */
    readonly shell: Shell
  }
  /** The unsealing server of a transit seal. */
  readonly transit: {
    /** The unsealing server's API, with its root token. */
    readonly api: VaultApi
    /** Returns the seal token that a node would use if it started now. */
    getToken(node: string): Promise<Secret>
    kill(): Promise<void>
    /** Starts and unseals the unsealing server, and waits until it serves. */
    start(): Promise<void>
  }
}

export type Capability = keyof CapabilityTable<unknown>

/** A description of each capability, for the error message when a target lacks it. */
export const REQUIREMENTS: Readonly<Record<Capability, string>> = {
  admin: 'the root token and the key shares',
  rootShell: 'a root shell with access to the disks of each node',
  process: 'server processes that can be killed and frozen',
  machine: 'hosts that can be destroyed and replaced',
  power: 'machines with pods, which can be powered off',
  firewall: 'iptables on each host',
  partitions: 'nodes that can be partitioned from each other',
  shaping: 'network links that can be slowed down',
  awsLink: 'a separate link from each host to AWS',
  disk: 'disks that can be filled or made to hang',
  memory: 'servers whose memory can be limited',
  certificates: 'TLS certificates that can be replaced',
  balancer: 'a load balancer on its own host',
  pods: 'servers in pods',
  namespace: 'a namespace that can be deleted',
  rebuild: 'a Kubernetes cluster that can be replaced',
  workloads: 'CronJobs and ServiceAccounts',
  drain: 'machines with pods, which can be drained',
  logins: 'hosts with an SSH login',
  release: 'servers on which another release can be installed',
  load: 'a network that k6 can join',
  applications: 'a network that the containers of applications can join',
  monitoring: 'Prometheus and Alertmanager, as with up --monitoring',
  regions: 'a second region',
  database: 'PostgreSQL beside the nodes',
  transit: 'an unsealing server, as with "seal: transit"',
}

type LoginContext = {
  /** Installs the stubs on a host, and serves their calls. */
  install(shell: Shell, host: string): Promise<void>
  /** Calls `create` once for each operator, and returns the cached result. */
  state<State>(create: () => State): State
}

type LoadSpec = {
  readonly image: { readonly reference: string; readonly entrypoint: readonly string[] }
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly files: readonly File[]
}

type LoadGenerator = {
  start(): Promise<void>
  /** Waits until the generator exits, and returns its exit status. */
  wait(): Promise<number>
  stop(graceSeconds: number): Promise<void>
  /** @param tail number of lines */
  logs(tail?: number): Promise<string>
  /** Streams a file of the generator, even after it has exited. */
  openFile(path: string): Promise<Readable>
  /** Removes the generator. A failure is printed, not thrown. */
  discard(): Promise<void>
}

/** Which traffic of a node is dropped: to and from `peers`, only to `peers`, or all of it. */
export type Partition = {
  readonly scope: 'peers' | 'outbound' | 'everything'
  readonly peers: readonly string[]
}

/** Selects the network links of a host: to the Vault nodes, or to AWS. */
export type Destination = 'nodes' | 'aws'

export type Shape =
  | { readonly latencyMs: number; readonly jitterMs: number }
  | { readonly kbPerSecond: number }

/** The ways in which a blocked connection to AWS can fail. */
export const BLOCKAGES = ['refused', 'timeout', 'reset'] as const
export type Blockage = (typeof BLOCKAGES)[number]

export type AwsError = { readonly status: number; readonly type: string }

type CronJob = { readonly namespace: string; readonly name: string; readonly schedule: string }

type ServiceAccount = { readonly namespace: string; readonly name: string }

type Placement = {
  readonly machine: string | undefined
  /** The pod's UID. */
  readonly pod: string | undefined
  readonly graceSeconds: number
}
