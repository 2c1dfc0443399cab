import { createS3Client } from '../../cluster/aws/aws.ts'
import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { getAuditDisk, getDataDisk, SERVICE_UID } from '../../cluster/disks.ts'
import { type Damage, damageObject } from '../../cluster/snapshot/damage.ts'
import { health, VaultApi } from '../../cluster/vault/api.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { HttpClient } from '../../lib/http.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet, pause } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { SitePaths } from '../../spec/site-names.ts'
import { SECRETS_DELETED } from './deletion.ts'
import { DISK_SLOW } from './disk-slow.ts'
import { aim, type Fault, type FaultKind, type Selector, startTools } from './fault.ts'
import { each, runAsRoot } from './processes.ts'

/** Faults of disks, stored data, certificates and backups. */

type DiskFullSpec = Pick<FaultKind, 'name' | 'incident' | 'description'> & {
  readonly getDisk: (paths: SitePaths) => string
  /** The cluster option that limits the size of the disk. */
  readonly option: string
  /** Returns a script that writes until the disk is full. */
  readonly fill: (paths: SitePaths) => string
  /** Removes what is left of the filling. */
  readonly free: (cluster: Cluster, node: string) => Promise<unknown>
}

function defineDiskFull(spec: DiskFullSpec): FaultKind<'disk'> {
  const { name, incident, description, getDisk, option, fill, free } = spec
  return {
    needs: ['disk'],
    name,
    incident,
    affects: ['requests'],
    description,
    selectors: ['leader', 'standby', '<node>'],
    async prepare(cluster, { on }) {
      // Fill only a small tmpfs, never the disk of the Docker host.
      const countTmpfs = `grep -c ' ${getDisk(cluster.paths)} tmpfs' /proc/mounts || true`
      for (const node of on) {
        if ((await runAsRoot(cluster, node, countTmpfs)) === '1') continue
        throw new WrongInput(
          `${node} has no size-limited disk that the fault could fill: set cluster.${option} in the scenario`,
        )
      }
    },
    async inject(cluster, { on }) {
      // The script always ends with an error, because it runs out of space.
      for (const node of on) await runAsRoot(cluster, node, `${fill(cluster.paths)}; true`, 60_000)
    },
    witness: (cluster, { on }) =>
      on.map((node) => async () => {
        const freeKib = await readFreeKib(cluster, node, getDisk(cluster.paths))
        if (freeKib !== '0') throw new NotYet(`${freeKib} KiB are free on ${node}`)
        return `the disk of ${node} is full`
      }),
    async heal(cluster, { on }) {
      for (const node of on) {
        await free(cluster, node)
        // The server may have exited because its disk was full.
        await cluster.server(node).start()
      }
    },
  }
}

const readFreeKib = (cluster: Cluster, node: string, disk: string): Promise<string> =>
  runAsRoot(cluster, node, `df --output=avail ${disk} | tail -1`)

const getFiller = (paths: SitePaths): string => `${getDataDisk(paths)}/filler`

const DATA_DISK_FULL = defineDiskFull({
  name: 'data-disk-full',
  incident: 'data disk of {target} full',
  description: 'fills the data disk of a node',
  getDisk: getDataDisk,
  option: 'dataMiB',
  fill: (paths) => `cat /dev/zero > ${getFiller(paths)}`,
  free: (cluster, node) => runAsRoot(cluster, node, `rm -f ${getFiller(cluster.paths)}`),
})

/** A line of JSON, as the server's entries are, so that `jq` can still read the log. */
const FILLER_ENTRY = '{"type":"filler","comment":"written by the fault audit-disk-full"}'

const AUDIT_DISK_FULL = defineDiskFull({
  name: 'audit-disk-full',
  incident: 'audit disk of {target} full',
  description:
    'grows the audit log of a node until its disk is full: requests fail, and the node reports healthy',
  getDisk: getAuditDisk,
  option: 'auditMiB',
  // A node that has never been the leader may have no log yet. Its server must own the new file.
  fill: ({ audit }) => `[ -e ${audit} ] || install -m 600 -o ${SERVICE_UID} /dev/null ${audit}
    yes '${FILLER_ENTRY}' >> ${audit}`,
  free: removeFillerEntries,
})

/** Keeps the server's own entries. A procedure may have rotated or deleted the log. */
async function removeFillerEntries(cluster: Cluster, node: string): Promise<void> {
  const disk = getAuditDisk(cluster.paths)
  // Rewrite each file in place, because the server may have it open. `head` drops the last line
  // if the full disk has cut it off.
  const script = `grep -rlF '${FILLER_ENTRY}' ${disk} | while read -r log; do
      head -n "$(wc -l < "$log")" "$log" | grep -avF '${FILLER_ENTRY}' > /tmp/entries
      : > "$log" && cat /tmp/entries >> "$log" && rm /tmp/entries
    done`
  await runAsRoot(cluster, node, script, 60_000)
  if ((await readFreeKib(cluster, node, disk)) !== '0') return
  // A deleted log keeps its space until the server reopens it.
  if (await cluster.process.find(node)) await cluster.server(node).kill('SIGHUP')
}

const DISK_HANGS: FaultKind<'disk'> = {
  needs: ['disk'],
  name: 'disk-hangs',
  incident: 'disk of {target} hangs',
  affects: ['requests'],
  description:
    'makes writes to the data disk of a node hang without an error: a leader stays the leader',
  selectors: ['leader', 'standby', '<node>'],
  prepare: startTools,
  inject: ({ can }, { id, on }) => each(on, (node) => can.disk.holdWrites(node, id)),
  // The probe expects a client write to reach the disk of any healthy node, even a standby.
  witness: (cluster, fault) =>
    fault.on.map((node) => async () => {
      const why = await cluster.can.disk.whyNotHeld(node, fault.id)
      if (why !== undefined) throw new NotYet(why)
      // A procedure may have stopped this server.
      if (!(await cluster.server(node).state())?.running) throw new NotYet(`${node} is not running`)
      const newest = `find ${cluster.paths.data} -type f -printf '%T@\\n' | sort -n | tail -n 1`
      const tools = await cluster.rootShell(node)
      const before = await tools.script(newest)
      const body = { data: {} }
      const write = cluster.vault('balancer').call('POST', `${CLIENT_PATH}canary`, { body })
      await Promise.all([write.catch(() => {}), pause(2000)])
      if ((await tools.script(newest)) !== before)
        throw new NotYet(`the disk of ${node} accepts writes`)
      return `${node} is running, and no write reached its disk for 2 s`
    }),
  heal: ({ can }, { id, on }) => each(on, (node) => can.disk.releaseWrites(node, id)),
}

const DATA_FILE_DAMAGED: FaultKind = {
  name: 'data-file-damaged',
  incident: 'data file of {target} damaged',
  affects: ['nodes', 'disks'],
  description: 'kills a node, overwrites the first 8 MiB of vault.db, and starts the node again',
  selectors: ['standby', 'leader', '<node>'],
  isRepairable: true,
  prepare: startTools,
  async inject(cluster, { on }) {
    // Overwrite more than the two meta pages: a server that Kubernetes restarts rewrites those.
    const script = `dd if=/dev/urandom of=${cluster.paths.data}/vault.db bs=1M count=8 conv=notrunc 2>/dev/null`
    for (const node of on) {
      const tools = await cluster.rootShell(node)
      await cluster.server(node).kill('SIGKILL')
      await tools.script(script)
      // Use `restart`, because `start` would wait too long for the kubelet's crash back-off.
      await cluster.server(node).restart()
    }
  },
  witness: (cluster, { on }) =>
    on.map((node) => async () => {
      if ((await cluster.server(node).state())?.running) {
        // Even a corrupt server runs briefly, so only a response shows that the file is intact.
        throw new NotYet(`${node} is ${await health(cluster.vault(node))}`)
      }
      const log = await cluster.server(node).logs(20)
      const line = log.split('\n').find((each) => /invalid database|bolt|checksum/i.test(each))
      if (line === undefined) throw new Error(`the log of ${node} shows no corrupt data file`)
      return `${node} has exited: ${line.trim().slice(0, 160)}`
    }),
}

const CERTIFICATE_EXPIRED: FaultKind<'certificates'> = {
  needs: ['certificates'],
  name: 'certificate-expired',
  incident: 'certificate of {target} expired',
  affects: ['requests'],
  description:
    'installs an expired TLS certificate on a node: a leader stays the leader, and new connections fail',
  selectors: ['leader', 'standby', 'all', '<node>'],
  isRepairable: true,
  keepsWrites: true,
  async prepare({ names }) {
    if (!names.tls)
      throw new WrongInput(
        '"certificate-expired" needs TLS, but the listeners of this cluster have TLS disabled',
      )
  },
  // Install sequentially, so that nothing is still running if an error triggers the healing.
  async inject({ can }, { on }) {
    for (const node of on) await can.certificates.install(node, -minutes(1))
  },
  witness: (cluster, { on }) =>
    on.map((node) => async () => {
      const http = new HttpClient(cluster.endpoint(node), { keepAlive: false })
      const status = await health(new VaultApi(node, http)).catch((error) => {
        if (getErrorMessage(error).includes('certificate has expired')) return undefined
        throw error
      })
      if (status === undefined) return `clients reject ${node}: its certificate has expired`
      throw new NotYet(`clients trust ${node}, and it is ${status}`)
    }),
  heal: ({ can }, { on }) => each(on, can.certificates.install),
}

const DAMAGES: Readonly<Record<string, Damage>> = {
  cut: (file, bytes) => file.truncate(Math.floor(bytes * 0.9)),
  async flipped(file, bytes) {
    const middle = Math.floor(bytes / 2)
    const { buffer } = await file.read(Buffer.alloc(1), 0, 1, middle)
    await file.write(Buffer.of(buffer.readUInt8() ^ 1), 0, 1, middle)
  },
  empty: (file) => file.truncate(0),
}

const BACKUP_DAMAGED: FaultKind = {
  name: 'backup-damaged',
  incident: 'backup damaged',
  affects: ['backups'],
  description: 'overwrites the newest backup in the bucket with a corrupt copy, or deletes it',
  keepsWrites: true,
  selectors: ['operator'],
  settings: {
    how: {
      default: 'cut',
      description: 'the kind of damage',
      choices: [...Object.keys(DAMAGES), 'deleted'],
    },
  },
  changes: (_, { found, settings }) => [
    `${settings.how === 'deleted' ? 'removes' : 'changes'} backups */${found.key}`,
  ],
  async prepare(cluster) {
    const newest = await findNewestObject(cluster)
    if (newest === undefined)
      throw new WrongInput(
        'there is no backup to damage; run the procedure "backup" in an earlier step',
      )
    return newest
  },
  async inject(cluster, { found: { key }, settings: { how } }) {
    using s3 = await createS3Client(cluster.data.awsUrl)
    const at = { Bucket: cluster.names.bucket, Key: String(key) }
    if (how === 'deleted') await s3.deleteObject(at)
    else await damageObject(s3, at, DAMAGES[String(how)] as Damage, 'kept')
  },
  witness: (cluster, { found: { key, etag } }) => [
    async () => {
      const now = await findNewestObject(cluster)
      if (now?.key === key && now?.etag === etag) throw new NotYet(`${key} is unchanged`)
      return `${key} was changed or deleted in the bucket`
    },
  ],
}

async function findNewestObject({ data, names }: Cluster) {
  using s3 = await createS3Client(data.awsUrl)
  const { Contents = [] } = await s3.listObjectsV2({ Bucket: names.bucket })
  const [newest] = Contents.toSorted((a, b) => Number(b.LastModified) - Number(a.LastModified))
  return newest && { key: newest.Key ?? '', etag: newest.ETag ?? '' }
}

export const DATA_FAULTS = [
  DATA_DISK_FULL,
  AUDIT_DISK_FULL,
  DISK_HANGS,
  DISK_SLOW,
  DATA_FILE_DAMAGED,
  CERTIFICATE_EXPIRED,
  SECRETS_DELETED,
  BACKUP_DAMAGED,
]

/**
 * Fills the data disk of a node (default: the leader) with the file `filler` at its mount point,
 * by default `/opt/vault/filler`. A repair can delete that file, or replace the host. It cannot
 * enlarge the disk, which is a tmpfs of a fixed size. Needs `disk` and `cluster.dataMiB`.
 * @example scenario('Disk full', { cluster: { dataMiB: 256 }, fault: dataDiskFull('leader'), objectives: [rto()] })
 */
export const dataDiskFull = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(DATA_DISK_FULL, selector)

/**
 * Grows the audit log of a node (default: the leader) until its disk is full. Requests fail, and
 * the node reports healthy. A repair can truncate the log, or delete it and reload the server. It
 * cannot enlarge the disk, which is a tmpfs of a fixed size. Needs `disk` and `cluster.auditMiB`.
 * @example scenario('Audit full', { cluster: { auditMiB: 64 }, fault: auditDiskFull('leader'), objectives: [rto()] })
 */
export const auditDiskFull = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(AUDIT_DISK_FULL, selector)

/**
 * Makes writes to the data disk of a node (default: the leader) hang. A repair can force a failover
 * by killing the server, or replace the host. A restart or a reboot does not help, because the disk
 * keeps hanging and the server cannot exit. Needs `disk`, and a kernel with userfaultfd.
 * @example fault: diskHangs('leader')
 */
export const diskHangs = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(DISK_HANGS, selector)

/**
 * Corrupts `vault.db` of a node (default: one standby). Only a procedure can repair it.
 * @example fault: dataFileDamaged('standby')
 */
export const dataFileDamaged = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(DATA_FILE_DAMAGED, selector)

/**
 * Installs an expired TLS certificate on a node (default: the leader). Clients trust only the
 * sandbox's CA, so a repair cannot get the new certificate from your own CA. Issue it in an earlier
 * step, with `cluster.need('certificates').issue()`. Needs `certificates`.
 * @example fault: certificateExpired('leader')
 */
export const certificateExpired = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(CERTIFICATE_EXPIRED, selector)

/**
 * Damages the newest backup in the bucket. The injection fails if there is none.
 * @param how `cut` truncates it to 90 %, `flipped` flips one bit
 * @throws {WrongInput} for an unknown kind of damage
 * @example fault: backupDamaged('flipped')
 */
export const backupDamaged = (how: 'cut' | 'flipped' | 'empty' | 'deleted'): Fault =>
  aim(BACKUP_DAMAGED, undefined, { how })
