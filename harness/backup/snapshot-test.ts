import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { hostname, platform, userInfo } from 'node:os'
import { createContainer } from '../docker/containers.ts'
import { connectEngine, type Engine, memoryFor } from '../docker/engine.ts'
import { leaveNetwork, ownContainer } from '../docker/own-container.ts'
import { labelsOf, removeRun, sweep } from '../docker/sweep.ts'
import { type Image, ImageMissing, resolveImages } from '../images/images.ts'
import { judgeRun } from '../judge/judge.ts'
import { codeVersion, fingerprint } from '../lib/code-version.ts'
import { type Progress, withProgress } from '../lib/progress.ts'
import type { Secret } from '../lib/secret.ts'
import type { Clock } from '../lib/time.ts'
import { isBug, messageOf, NotYet, until } from '../lib/until.ts'
import { FORMAT } from '../record/files.ts'
import type { Plan, Product } from '../record/plan.ts'
import { NO_CLIENTS } from '../record/rates.ts'
import { readRecord } from '../record/read-record.ts'
import type { Event, EventLog } from '../record/record.ts'
import { settingsOf } from '../record/run-header.ts'
import type { Verdict } from '../record/verdict.ts'
import { hostOf } from '../run/run.ts'
import { RunFolder } from '../run/run-folder.ts'
import { PhaseLog } from '../run/run-scenario.ts'
import { Operator, StepFailed } from '../runbook/operator.ts'
import type { UserRunbook } from '../runbook/user-runbook.ts'
import { describeKeys, type Seal } from '../snapshot/snapshot.ts'
import type { VaultApi } from '../vault/api.ts'
import { compareVersions } from '../vault/products.ts'
import { generateRootToken } from '../vault/root-token.ts'
import type { ChosenBackup } from './choose-backup.ts'
import type { Expected } from './expectations.ts'
import type { Backup } from './find-backup.ts'
import { type SealAccess, startIsolatedServer, startShell } from './isolated-server.ts'
import { askForKeys, type KeySource, type Keys } from './keys.ts'
import { checkMemory } from './memory.ts'
import { type Excuse, readContents } from './read-contents.ts'
import { acceptsToken, RestoreFailed, restore } from './restore.ts'
import { accessToSeal, withoutSealSecrets } from './seal/seal.ts'
import { checkConfig, checkNeeds, titleOf, tryUpgrade } from './upgrade.ts'
import { CutOff, describeLimits, type Limits } from './upload.ts'

/** The user's procedure that checks the restored data, and the file that has it. */
export type Checks = { readonly name: string; readonly path: string; readonly runbook: UserRunbook }

type SnapshotTest = {
  readonly backup: ChosenBackup
  readonly expected: Expected
  /** The file, folder or bucket that the user named. */
  readonly location: string
  /** Started before the search for the backup. */
  readonly clock: Clock
  /** Missing: the product that wrote the backup. */
  readonly product?: Product | undefined
  /** The container image of the user's servers. */
  readonly image?: string | undefined
  /** A newer release, or its image, that is then started on the same data. */
  readonly upgradeTo?: string | undefined
  /** Path of the servers' configuration, for the seal and the newer release. */
  readonly config?: string | undefined
  /** Of the listener in that configuration. */
  readonly limits: Limits
  readonly keys: KeySource
  readonly procedure?: Checks | undefined
  readonly offline: boolean
  /** Where the folder of the run is created. */
  readonly out: string
  /** The command line. */
  readonly options: readonly string[]
  /** Stops the test; its reason says why. */
  readonly signal: AbortSignal
  readonly onEvent: (event: Event) => void
}

const NAME = 'snapshot-test'

/**
 * Restores a snapshot in an isolated server, reads its secrets, runs the user's checks, and leaves a
 * record like that of any run. The verdict is `failed` only when the snapshot is damaged, cannot
 * be unsealed with the right keys, or lacks data. It is `inconclusive` when that could not be tested.
 */
export async function testSnapshot(
  test: SnapshotTest,
): Promise<{ readonly folder: string; readonly verdict: Verdict }> {
  const { backup, clock, procedure, config, options, signal, onEvent } = test
  // Without Docker there is a record too.
  const engine = await connectEngine().catch((error: Error) => error)
  const host = hostOf(engine instanceof Error ? { os: platform(), version: 'missing' } : engine)
  const userFiles = [procedure?.path, config].filter((path) => path !== undefined)
  const inputs = Object.fromEntries(userFiles.map((path) => [path, fingerprint(path)]))
  const planned = planOf(test)
  const { product, version } = planned
  const { location, image, upgradeTo } = test
  const header = {
    selection: { scenarios: [NAME], servers: [{ product, version }] },
    userScenarios: [],
    options,
    settings: settingsOf({ location, image, upgradeTo, config, runbook: procedure?.path }),
    seed: '',
    code: codeVersion(),
    inputs,
    host,
  }
  const run = RunFolder.create(test.out, NAME, header, [planned])
  const [plan] = run.plans as [Plan]
  const folder = run.begin(plan, host)
  const log = new PhaseLog({ folder, signal, onEvent }, clock)
  const { events } = log
  const step = stepsIn(events)
  let secrets: readonly Secret[] = []
  await log.phase('body', 'cluster', async () => {
    const read = async () => {
      const { file, snapshot } = backup
      if (file && !snapshot.problem) return file
      throw new RestoreFailed(`it cannot be restored: it is ${snapshot.problem}`)
    }
    const file = await step('Read the snapshot', read, 0)
    try {
      // Before anyone is asked for keys.
      if (!(engine instanceof Error)) {
        const memory = { available: memoryFor(engine), total: engine.memoryBytes }
        events.add({ type: 'note', text: checkMemory(backup.snapshot.size, memory) })
      }
      const access = await getAccess(test, step)
      secrets = access.secrets
      if (engine instanceof Error) throw engine
      await restoreAndCheck(test, file, access, engine, events, step)
    } catch (error) {
      const isFinding =
        error instanceof RestoreFailed ||
        error instanceof StepFailed ||
        (error instanceof CutOff && !error.isAssumed)
      if (isFinding || signal.aborted || isBug(error)) throw error
      events.add({
        type: 'doubt',
        kind: 'not-tested',
        text: `not tested, because ${messageOf(error)}`,
      })
    }
  })
  log.close()
  const verdict = judgeRun(await readRecord(folder))
  run.end(plan, verdict)
  run.close(secrets)
  return { folder: run.path, verdict }
}

function planOf({
  backup,
  expected,
  product = backup.snapshot.product ?? 'vault',
}: SnapshotTest): Plan {
  const { name, file, skipped, damaged, choice, snapshot } = backup
  const { savedAt, problem, warning, version = '', seal, peers, policies } = snapshot
  const { GITHUB_ACTOR, GITLAB_USER_LOGIN } = process.env
  return {
    format: FORMAT,
    name: NAME,
    title: `Restore ${choice.kind === 'random' ? 'a random older' : 'the latest'} snapshot in an isolated server`,
    source: 'snapshot test',
    product,
    version,
    seed: '',
    objectives: [
      { id: 'recovery', kind: 'restore', source: 'snapshot test' },
      ...expected.objectives,
    ],
    clients: NO_CLIENTS,
    steadyMs: 0,
    holdMs: 0,
    deadlineMs: 0,
    cluster: {},
    changes: [],
    backup: {
      name,
      bytes: file?.bytes,
      sha256: file?.sha256,
      savedAt,
      problem,
      warning,
      opensWith: seal && describeKeys(seal),
      peers: peers.map(({ id }) => id),
      policies,
      skipped: skipped.map((other) => ({ name: other.name, is: other.is })),
      damaged,
      choice,
      mountsWithData: snapshot.mounts.filter(({ hasData }) => hasData).map(({ id }) => id),
      ...expected.facts,
      by: `${GITHUB_ACTOR ?? GITLAB_USER_LOGIN ?? userInfo().username}@${hostname()}`,
    },
  }
}

/** Records how long each step takes, and shows the progress of a long one. */
function stepsIn(events: EventLog) {
  let number = 0
  return async <T>(
    title: string,
    act: (progress: Progress) => Promise<T>,
    from = events.clock.now(),
  ): Promise<T> => {
    const step = {
      type: 'step',
      procedure: NAME,
      origin: 'built-in',
      number: ++number,
      title,
      from,
    } as const
    try {
      const result = await withProgress(title, act)
      events.add({ ...step, to: events.clock.now(), outcome: 'done' })
      return result
    } catch (error) {
      events.add({ ...step, to: events.clock.now(), outcome: 'failed', why: messageOf(error) })
      throw error
    }
  }
}

/** The keys of a backup, and access to its seal. */
type Access = {
  readonly seal: Seal
  readonly keys: Keys
  /** Missing under Shamir. */
  readonly autoUnseal: SealAccess | undefined
  /** All of them, and the token of the restored server. None may appear in the record. */
  readonly secrets: Secret[]
}

/** @throws when something is missing, with the way out. */
async function getAccess(
  { backup, config, keys: source, procedure, signal }: SnapshotTest,
  step: ReturnType<typeof stepsIn>,
): Promise<Access> {
  const { seal } = backup.snapshot
  if (seal === undefined) throw new Error('it does not say which keys unseal it')
  const checkSeal = async () => {
    const access = await accessToSeal(seal, config ? readFileSync(config, 'utf8') : '')
    await access?.check()
    return access
  }
  const autoUnseal = seal.type === 'shamir' ? undefined : await step('Check its seal', checkSeal)
  const keys = await askForKeys(seal, source, procedure !== undefined, signal)
  const secrets = [...keys.shares, keys.token, ...(autoUnseal?.secrets ?? [])]
  return { seal, keys, autoUnseal, secrets: secrets.filter((secret) => secret !== undefined) }
}

async function restoreAndCheck(
  test: SnapshotTest,
  file: NonNullable<Backup['file']>,
  { seal, keys, autoUnseal, secrets }: Access,
  engine: Engine,
  events: EventLog,
  step: ReturnType<typeof stepsIn>,
): Promise<void> {
  const { backup, config, procedure, signal } = test
  const { snapshot } = backup
  await sweep(engine.docker)
  const note = (text: string) => events.add({ type: 'note', text })
  if (autoUnseal?.replacements.length) {
    note(`seal "${seal.type}": ${autoUnseal.replacements.join('; ')}`)
  }
  const { newer, ...images } = await chooseImages(engine, test, seal.type === 'awskms', note)
  const run = `${NAME}-${randomBytes(3).toString('hex')}`
  const container = await ownContainer(engine.docker)
  try {
    const isolated = await step('Start an isolated server', () =>
      startIsolatedServer(engine, run, images, autoUnseal, signal, test.limits),
    )
    const { api, version } = isolated
    events.add({ type: 'server', node: 'isolated', version, image: images.server.id })
    const hosts = autoUnseal?.routes.map(({ url }) => url.host).join(', ')
    const title = `the server can reach ${hosts ? `its seal (${hosts}) and ` : ''}nothing else`
    events.check({ id: 'isolated', title }, 'Connection refused', await isolated.callOutside())

    const from = events.clock.now()
    await step('Restore the snapshot', (progress) =>
      restore(isolated, file.path, { ...snapshot, seal }, keys.shares, progress).catch((cause) => {
        // Another release may refuse good data, and so may a server without Enterprise.
        const isSameRelease = test.image !== undefined || version === snapshot.version
        const isConclusive = isSameRelease && !messageOf(cause).includes('no namespace')
        if (isConclusive || !(cause instanceof RestoreFailed)) throw cause
        throw new Error(
          `${version} cannot restore it, but your servers may: --image NAME. ${messageOf(cause)}`,
          { cause },
        )
      }),
    )
    events.add({ type: 'restore', from, to: events.clock.now(), sha256: file.sha256 })
    const withinLimits = { id: 'listener-limits', title: 'the listener accepts the upload' }
    events.check(withinLimits, describeLimits(test.limits, file.bytes))

    const token = await findToken(api, keys, events)
    if (token) secrets.push(token)
    const read = async (excuses: readonly Excuse[], upgrade?: string) => {
      const options = { hasToken: token !== undefined, excuses }
      const contents = await readContents(api.withToken(token), snapshot, options)
      events.add({ type: 'contents', ...contents, upgrade })
      return contents
    }
    const { clusterId } = await step('Read its data', () => read(excusesOf(test, images.server)))
    note(`it is a snapshot of the cluster with the id ${clusterId}`)
    const old = {
      version: snapshot.version ?? '0', // before 1.9, no backup had one
      image: images.server === newer ? undefined : images.server,
    }
    if (newer && config !== undefined) {
      await checkConfig(
        engine,
        old,
        newer,
        withoutSealSecrets(readFileSync(config, 'utf8')),
        events,
      )
    } else if (newer) await checkNeeds(engine, old, newer, seal, events)
    if (newer && newer !== images.server) {
      const title = titleOf(newer)
      const isLeader = await step(`Start ${title} on the same data`, () =>
        tryUpgrade(isolated, newer, seal, keys.shares, events),
      )
      if (!isLeader) return
      // `tryUpgrade` has reported the plugins that are missing.
      await step(`Read its data with ${title}`, () => read(['missing-plugin'], title))
    } else if (newer) {
      for (const failure of await isolated.failures()) {
        const text = `${titleOf(newer)} lacks this, and your servers may have it: ${failure}`
        events.add({ type: 'doubt', kind: 'not-tested', text })
      }
    }
    if (procedure === undefined || token === undefined) return
    const server = newer ?? images.server // the one that runs now
    const shell = await startShell(engine, run, { ...images, server }, token)
    const operator = new Operator({ container: async () => shell, secrets }, events)
    signal.addEventListener('abort', () => operator.close().catch(() => {}))
    await operator.run(procedure.name, {
      runbook: procedure.runbook,
      onStep: () => signal.throwIfAborted(),
    })
  } finally {
    await removeRun(engine.docker, run)
    // Docker's own network stays, and our container may have joined it only for this server.
    if (container && !container.NetworkSettings.Networks.bridge)
      await leaveNetwork(engine.docker, 'bridge')
  }
}

/** Unless the user has named the server, theirs may be another edition or release. */
function excusesOf({ backup, image, upgradeTo }: SnapshotTest, server: Image): readonly Excuse[] {
  const { product = 'vault', version } = backup.snapshot
  if (image !== undefined || server.name !== product) return []
  const isSubstitute = upgradeTo === undefined && server.version !== version
  return isSubstitute ? ['missing-plugin', 'refused-policy'] : ['missing-plugin']
}

/** A token for the restored server: the user's, or a root token from the key shares. */
async function findToken(
  api: VaultApi,
  { token: given, shares }: Keys,
  events: EventLog,
): Promise<Secret | undefined> {
  const token = given ?? (await generateRootToken(api, shares))
  if (token === undefined) return undefined
  if (await acceptsToken(api.withToken(token))) return token
  const text = 'it was restored, but your token is newer than the snapshot, or has expired'
  events.add({ type: 'doubt', kind: 'not-tested', text })
  return undefined
}

/**
 * The images of a snapshot test. Another version restores the snapshot if its own is not available.
 * @throws {ImageMissing} for a release that the user has named
 */
async function chooseImages(
  engine: Engine,
  { backup, product: wanted, image, upgradeTo, procedure, offline, signal }: SnapshotTest,
  usesKms: boolean,
  note: (text: string) => void,
) {
  const { product = 'vault', version } = backup.snapshot
  const target = wanted ?? product
  // In a move from Vault to OpenBao, Vault restores the snapshot first, as in any upgrade.
  const source = upgradeTo === undefined ? target : product
  const options = { offline, signal }
  /** @param release its number, or an image; missing: the current one */
  const get = async (name: Product, release?: string): Promise<Image> => {
    const isImage = /[:/]/.test(release ?? '')
    if (isImage) process.env[`DRILL_IMAGE_${name.toUpperCase()}`] = release
    const images = await resolveImages(engine, [name], {
      ...options,
      version: isImage ? undefined : release,
    })
    const found = images[name]
    return isImage ? { ...found, version: await versionIn(engine, found) } : found
  }
  const newer = upgradeTo === undefined ? undefined : await get(target, upgradeTo)
  if (newer && target === source && compareVersions(newer.version, version ?? '') < 0) {
    throw new Error(`${version} wrote it, and Raft data cannot be downgraded to ${newer.version}`)
  }
  const original = image ?? version
  const first = newer && !original ? Promise.resolve(newer) : get(source, original)
  const server = await first.catch(async (error) => {
    if (!(error instanceof ImageMissing) || image !== undefined) throw error
    const other = newer ?? (await get(source))
    note(`${source} ${version} is not available here, so only ${titleOf(other)} restores it`)
    return other
  })
  const others = await resolveImages(
    engine,
    [
      'toolbox',
      ...(procedure ? (['operator'] as const) : []),
      ...(usesKms && [source, target].includes('openbao') ? (['awskms'] as const) : []),
    ],
    options,
  )
  return { ...others, server, newer }
}

/** The version that the binary reports. The tag of a user's image may be `prod`, or a digest. */
async function versionIn(engine: Engine, image: Image): Promise<string> {
  await using program = await createContainer(engine.docker, {
    name: `drill-version-${process.pid}`,
    image,
    command: ['version'],
    labels: labelsOf(`version-${process.pid}`),
    network: { name: 'none' },
  })
  await program.start()
  const probe = async () => {
    const [, version] = / v(\d[\w.+-]*)/.exec(await program.logs()) ?? []
    if (version === undefined) throw new NotYet('it does not')
    return version
  }
  return await until(`${image.reference} names its version`, probe, { withinMs: 30_000 })
}
