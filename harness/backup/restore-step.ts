import { createReadStream } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CREDENTIALS, REGION } from '../cluster/aws/aws.ts'
import { readSnapshot } from '../cluster/snapshot/snapshot.ts'
import { inNewFolder, save, unpackSource } from '../cluster/snapshot/unpack.ts'
import { buildTransitSettings } from '../cluster/vault/transit.ts'
import { listBackups } from '../drill/checks/postconditions/backups.ts'
import { type Action, step } from '../drill/scenario/steps.ts'
import { type InternalDrill, withInternals } from '../drill/session/drill-api.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { removeRun } from '../sandbox/engine/sweep.ts'
import { resolveImages } from '../sandbox/images/images.ts'
import { startIsolatedServer } from './isolated-server.ts'
import { isolateInContainers } from './isolation/containers.ts'
import { judgeContents } from './judge/contents.ts'
import { readContents } from './read-contents.ts'
import { restore } from './restore.ts'
import { resolveSealAccess } from './seal/seal.ts'

/**
 * Restores the newest stored snapshot into an isolated server, and reads its secrets. The postcondition
 * of `backup` only inspects the file, because a restore takes 10 s.
 * @example steps: [runbook('backup'), backupRestores()]
 */
export const backupRestores = (): Action =>
  step('an isolated server restores the newest backup', withInternals(checkRestore))

const checkRestore = (drill: InternalDrill): Promise<void> =>
  inNewFolder(async (folder) => {
    const found = await findNewest(drill.cluster, folder)
    if ((await drill.backups()).length === 0) return drill.inconclusive('no backup is stored')
    // An encrypted backup cannot be restored here. The postcondition has already reported that.
    if (found === undefined) return
    const title = 'an isolated server restores the backup, and reads all its secrets'
    await drill.check({ id: 'backup-restores', title }, 'yes', () =>
      restoreAndRead(drill, found, folder),
    )
  })

async function findNewest(
  cluster: InternalDrill['cluster'],
  folder: string,
): Promise<string | undefined> {
  for (const file of (await listBackups(cluster)).toReversed()) {
    for await (const { content } of unpackSource(file, folder)) {
      if (content !== undefined) return await save(content, folder)
    }
  }
  return undefined
}

async function restoreAndRead(
  { cluster, signal }: InternalDrill,
  path: string,
  folder: string,
): Promise<string> {
  const { product, version, keys, rootToken } = cluster.data
  const { seal, ...snapshot } = await readSnapshot(createReadStream(path))
  if (seal === undefined) return `it is ${snapshot.problem}`
  const engine = await connectEngine()
  const images = await resolveImages(engine, [product, 'base'], { version, signal })
  const run = `${cluster.data.run}-restore`
  try {
    const isolation = await isolateInContainers(engine, run, images.base)
    const access = await resolveSealAccess(
      seal,
      JSON.stringify({ seal: await buildHostSeal(cluster, folder) }),
    )
    const empty = await startIsolatedServer(isolation, images[product], access, signal)
    const server = await restore(empty, path, { ...snapshot, seal }, keys)
    const api = server.api.withToken(rootToken)
    const rows = judgeContents(
      await readContents(api, snapshot, { path, hasToken: true, skipsStorage: true }),
    )
    const bad = rows.find(({ id, result }) =>
      id === 'secrets-read' ? result !== 'met' : result === 'missed',
    )
    return bad?.measured ?? 'yes'
  } finally {
    await removeRun(engine.docker, run)
  }
}

/** Builds a `seal` block that works from this host. A CA file is written to `folder`. */
async function buildHostSeal(cluster: InternalDrill['cluster'], folder: string): Promise<object> {
  const { transit, awsUrl: endpoint } = cluster.data
  if (transit === undefined) {
    const { accessKeyId: access_key, secretAccessKey: secret_key } = CREDENTIALS
    return { awskms: { region: cluster.names.region ?? REGION, endpoint, access_key, secret_key } }
  }
  const { host, port, ca } = transit.endpoint
  const token = await cluster.need('transit').getToken(await cluster.waitForLeader())
  const caFile = join(folder, 'transit-ca.pem')
  await writeFile(caFile, ca)
  const settings = buildTransitSettings({ address: `https://${host}:${port}`, token })
  return { transit: { ...settings, tls_ca_cert: caFile } }
}
