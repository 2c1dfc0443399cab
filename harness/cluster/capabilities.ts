import type { Readable } from 'node:stream'
import type { File } from '../lib/files.ts'
import type { Secret } from '../lib/secret.ts'
import type { Alert, MonitoringUrls } from './monitoring.ts'
import type { Pod, PodSpec } from './pod.ts'
import type { Region } from './regions.ts'
import type { Login, Shell } from './shell.ts'
import type { VaultApi } from './vault/api.ts'

/**
 * What only some targets can do. Each target implements these in `targets/`, and all other code
 * asks for a capability, never for a target. A `host` is a node, `balancer` or `operator`. An `id`
 * is that of a fault, so that several faults can affect one host. Each method that undoes something
 * is idempotent.
 */
export type CapabilitiesOf<Cluster> = {
  readonly admin: Admin
  readonly rootShell: {
    /**
     * Opens a root shell on a node's host, whether its server runs or not. The shell has iptables,
     * and the node's data at `paths.data`.
     */
    open(node: string): Promise<Shell>
  }
  readonly process: {
    /** The server process of a node; `undefined` while there is none. A restart changes its ID. */
    find(node: string): Promise<{ readonly id: string; readonly isFrozen: boolean } | undefined>
    /** Sends SIGKILL, and leaves the server to its service manager. */
    crash(node: string): Promise<void>
    /** With SIGTERM, and with SIGKILL after 10 s. */
    stop(node: string): Promise<void>
    freeze(node: string): Promise<void>
    thaw(node: string): Promise<void>
  }
  readonly machine: {
    /** Whether the host of a node exists. Its server may be down. */
    exists(node: string): Promise<boolean>
    /** The ID of a node's data disk; `undefined` while there is none. A new disk has another ID. */
    diskOf(node: string): Promise<string | undefined>
    /** Removes the host with its disks. With `Cluster.restartsServers`, an empty one follows. */
    destroy(node: string): Promise<void>
    /** Replaces the host with one that has empty disks, and starts its server. */
    provide(node: string): Promise<void>
  }
  readonly power: {
    /** The machine on which a node was last scheduled. Two nodes may share one. */
    machineOf(node: string): Promise<string>
    isOn(machine: string): Promise<boolean>
    turnOff(machine: string): Promise<void>
    turnOn(machine: string): Promise<void>
  }
  readonly firewall: {
    /**
     * Root in the host's network namespace, with iptables and Python. A new pod has a new namespace,
     * without the rules of the old one.
     * @throws while the host has none
     */
    shell(host: string): Promise<Pick<Shell, 'script'>>
    /** Its address as nodes see it. A new pod has another one. */
    ip(host: string): Promise<string>
    /** The address from which the harness polls the nodes. */
    readonly observerIp: string
  }
  readonly partitions: {
    /** Starts what the other methods need on a node. */
    prepare(node: string): Promise<void>
    add(node: string, id: number, partition: Partition): Promise<void>
    remove(node: string, id: number): Promise<void>
    /** Whether one node can open a connection to another, whose server may be down. */
    connects(from: string, to: string): Promise<boolean>
  }
  readonly shaping: {
    /** Starts what the witness needs. @throws {WrongInput} if the host has no such link */
    prepare(host: string, to: Destination): Promise<void>
    add(host: string, to: Destination, id: number, shape: Shape): Promise<void>
    remove(host: string, to: Destination, id: number): Promise<void>
    /** The fastest of several round trips of about 1 KB, in milliseconds. */
    responseMs(host: string, to: Destination): Promise<number>
  }
  /** The link stays broken when a server or a pod is restarted. */
  readonly awsLink: {
    /** Starts what the other methods need. */
    prepare(host: string): Promise<void>
    block(host: string, how: Blockage, id: number): Promise<void>
    unblock(host: string, how: Blockage, id: number): Promise<void>
    /** Every AWS call of these hosts gets this response. */
    failWith(hosts: readonly string[], error: AwsError, id: number): Promise<void>
    endFailure(hosts: readonly string[], id: number): Promise<void>
    /** Calls AWS from a host. Returns the HTTP status line, or the name of the error. */
    probe(host: string): Promise<string>
  }
  readonly disk: {
    /** Writes to the data disk of a node wait, without an error. */
    holdWrites(node: string, id: number): Promise<void>
    /** Why writes are not held although {@link holdWrites} has returned; `undefined`: no known reason. */
    whyNotHeld(node: string, id: number): Promise<string | undefined>
    releaseWrites(node: string, id: number): Promise<void>
  }
  readonly memory: {
    /** Sets the cgroup limit of a node's server, without swap. `undefined` lifts it. */
    limit(node: string, bytes: number | undefined): Promise<void>
    /** In bytes; `undefined` while there is none. */
    limitOf(node: string): Promise<number | undefined>
    /** Whether the server is down because the kernel has killed it for lack of memory. */
    wasKilled(node: string): Promise<boolean>
  }
  readonly certificates: {
    /** A new certificate for a host, valid for 30 days: `cert.pem` and `key.pem` in `folder`. */
    issue(host: string, folder: string): Promise<readonly File[]>
    /** Issues a node's certificate, and reloads it. A negative lifetime gives an expired one. */
    install(node: string, lifetimeMs?: number): Promise<void>
  }
  readonly balancer: {
    kill(): Promise<void>
    start(): Promise<void>
  }
  readonly pods: {
    /** The UID of a node's pod; `undefined` while there is none. */
    idOf(node: string): Promise<string | undefined>
    /** Force-deletes a pod, and returns at once. Its disk stays. */
    delete(node: string): Promise<void>
  }
  readonly namespace: {
    /** Deletes Vault's namespace. Returns when it and its volumes are gone. */
    delete(): Promise<void>
    /** What exists of it, such as `the volume pvc-1`. */
    findRemains(): Promise<readonly string[]>
  }
  readonly rebuild: {
    /** It differs in each Kubernetes. */
    id(): Promise<string>
    /** Replaces Kubernetes with an empty one, and gives the operator's host its kubeconfig. */
    replace(): Promise<void>
  }
  readonly workloads: {
    /** That of Vault. */
    readonly namespace: string
    /** Those of all namespaces. */
    cronJobs(): Promise<readonly CronJob[]>
    /** Runs one now, as its schedule would. @throws unless it completes within 2 min */
    runCronJob(job: CronJob, signal: AbortSignal): Promise<void>
    /** Creates a ServiceAccount and its namespace, unless they exist. */
    createAccount(account: ServiceAccount): Promise<void>
    /** `undefined`: it does not exist. */
    uidOf(account: ServiceAccount): Promise<string | undefined>
    /** A token with which its pods log in. */
    tokenOf(account: ServiceAccount): Promise<Secret>
    /** A token that may review others, and the CA certificate of the API server. */
    reviewer(): Promise<{ readonly token: Secret; readonly ca: string }>
  }
  readonly drain: {
    /** `machine` is missing while the pod is not scheduled, and `pod` while there is none. */
    placementOf(node: string): Promise<Placement>
    /** Evicts the pods of one machine after the other, in the background. */
    start(machines: readonly string[]): Promise<void>
    /** The last line that the eviction has printed. */
    lastMessage(): Promise<string>
    isCordoned(machine: string): Promise<boolean>
    /** Ends the eviction, and makes the machines schedulable. */
    end(machines: readonly string[]): Promise<void>
  }
  readonly logins: {
    /**
     * Logs in to a node or a load balancer as `site.login`, and installs the stubs there.
     * @param user whose shell it is after `sudo -i` or `su`
     * @throws {HostUnreachable}
     */
    logIn(host: string, context: LoginContext, user?: string): Promise<Login>
  }
  readonly release: {
    /** What else `install` changes, as a sentence for the record. */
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
  /** The network of the clients, for containers of the user. */
  readonly applications: {
    /** Its name in Docker. */
    readonly network: string
    /** The load balancer, as a container reaches it. */
    readonly url: string
    /** Entries of /etc/hosts that `url` needs: name → address. */
    readonly hosts: Readonly<Record<string, string>>
    /** Its images must be on this host. If it fails, the removal of the cluster cleans up. */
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
    /** The DNS server, and the name of the region for each address that it may return. */
    readonly dns: { readonly server: string; readonly regions: Readonly<Record<string, string>> }
    /** The second region. The caller closes it. */
    second(): Cluster
    /** The region to which DNS leads clients. The caller closes it, unless it is this cluster. */
    serving(): Promise<Cluster>
    /** Makes the DNS server serve the records of Route 53. */
    publishZone(): Promise<void>
    /** A frozen DNS server does not respond. */
    freezeDns(): Promise<void>
    thawDns(): Promise<void>
  }
  readonly database: {
    /** The host of PostgreSQL. */
    readonly shell: Shell
  }
  /** The unsealing server of a transit seal. */
  readonly transit: {
    /** With its root token. */
    readonly api: VaultApi
    /** The token with which a node would start now. */
    tokenOf(node: string): Promise<Secret>
    kill(): Promise<void>
    /** Starts it and unseals it. Returns when it serves. */
    start(): Promise<void>
  }
}

export type Capability = keyof CapabilitiesOf<unknown>

/** What a target has to have for each capability, for error messages. */
export const REQUIREMENTS: Readonly<Record<Capability, string>> = {
  admin: 'the root token and the key shares',
  rootShell: 'a root shell with access to the disks of each node',
  process: 'server processes that can be killed and frozen',
  machine: 'hosts that can be destroyed and provided',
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
  rebuild: 'a Kubernetes that can be replaced',
  workloads: 'CronJobs and ServiceAccounts',
  drain: 'machines with pods, which can be drained',
  logins: 'hosts with an SSH login',
  release: 'servers that can get another release',
  load: 'a network that k6 can join',
  applications: 'a network that the containers of applications can join',
  monitoring: 'Prometheus and Alertmanager, as with up --monitoring',
  regions: 'a second region',
  database: 'PostgreSQL beside the nodes',
  transit: 'an unsealing server, as with "seal: transit"',
}

export type Admin = {
  readonly rootToken: Secret
  /** Unseal keys, or recovery keys with auto-unseal. */
  readonly keys: readonly Secret[]
}

type LoginContext = {
  /** Installs the stubs on a host, and serves their calls. */
  install(shell: Shell, host: string): Promise<void>
  /** The value of `create` for this operator. */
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
  /** Waits for its end. @returns the exit status */
  wait(): Promise<number>
  stop(graceSeconds: number): Promise<void>
  /** @param tail number of lines */
  logs(tail?: number): Promise<string>
  /** Streams one of its files, also after its end. */
  openFile(path: string): Promise<Readable>
  remove(): Promise<void>
}

/** A node loses its connections to `peers`: all of them, only those that it opens, or those to any host too. */
export type Partition = {
  readonly scope: 'peers' | 'outbound' | 'everything'
  readonly peers: readonly string[]
}

/** The other end of a host's links. */
export type Destination = 'nodes' | 'aws'

export type Shape =
  | { readonly latencyMs: number; readonly jitterMs: number }
  | { readonly kbPerSecond: number }

/** How connections fail. */
export const BLOCKAGES = ['refused', 'timeout', 'reset'] as const
export type Blockage = (typeof BLOCKAGES)[number]

export type AwsError = { readonly status: number; readonly type: string }

type CronJob = { readonly namespace: string; readonly name: string; readonly schedule: string }

type ServiceAccount = { readonly namespace: string; readonly name: string }

type Placement = {
  readonly machine: string | undefined
  /** Its UID. */
  readonly pod: string | undefined
  readonly graceSeconds: number
}
