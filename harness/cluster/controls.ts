import type { Readable } from 'node:stream'
import type { File } from '../lib/files.ts'
import type { Pod, PodSpec } from './pod.ts'
import type { OpenOptions, ScriptRunner } from './shell.ts'

/**
 * The operations that every target implements in its own way. Each is a member of `Cluster`.
 * A `host` is a node, `balancer` or `operator`. An `id` identifies a fault, so that several faults
 * can affect one host. Each method that undoes something is idempotent.
 */
export type Controls = {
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
    /** Replaces the host with one that has empty disks, and starts its server by default. */
    provide(node: string, server?: 'stopped'): Promise<void>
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
}

type LoadSpec = {
  readonly image: { readonly reference: string; readonly entrypoint: readonly string[] }
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly files: readonly File[]
}

export type LoadGenerator = {
  start(): Promise<void>
  /** Waits until the generator exits, and returns its exit status. */
  wait(): Promise<number>
  stop(graceSeconds: number): Promise<void>
  /** @param tail number of lines */
  logs(tail?: number): Promise<string>
  /** Starts a process beside the generator. It ends with the generator. */
  open(command: readonly string[], options: OpenOptions): Promise<{ readonly output: Readable }>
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

/** The ways in which a blocked connection to AWS can fail. */
export const BLOCKAGES = ['refused', 'timeout', 'reset'] as const
export type Blockage = (typeof BLOCKAGES)[number]

export type AwsError = { readonly status: number; readonly type: string }
