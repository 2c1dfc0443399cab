import { randomBytes } from 'node:crypto'
import { freemem, hostname, platform, totalmem, userInfo } from 'node:os'
import { describeKeys, type StoredSeal, toClusterFacts } from '../cluster/snapshot/snapshot.ts'
import { generateRootToken } from '../cluster/vault/root-token.ts'
import { fingerprint } from '../lib/code-version.ts'
import { getErrorMessage, getErrorReason, isBug } from '../lib/error-message.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { type Progress, withProgress } from '../lib/progress.ts'
import { AS_WRITTEN, readUserText } from '../lib/read-file.ts'
import { say } from '../lib/say.ts'
import type { Secret } from '../lib/secret.ts'
import type { Clock } from '../lib/time.ts'
import { Operator } from '../runbook/operator.ts'
import { createContainerHost } from '../runbook/procedure-host.ts'
import { StepFailed } from '../runbook/step-failed.ts'
import type { UserRunbook } from '../runbook/user-runbook.ts'
import { buildErrorEvent } from '../runner/error-event.ts'
import { describeRunHost } from '../runner/run-host.ts'
import { recordRun, type SinglePlan, type TaskList } from '../runner/runner.ts'
import { connectEngine, type Engine, getAvailableMemory } from '../sandbox/engine/engine.ts'
import { removeRun, sweep } from '../sandbox/engine/sweep.ts'
import { formatImageRelease } from '../sandbox/images/check-upgrade.ts'
import { type Image, listPrograms } from '../sandbox/images/images.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import type { Blame, Event, EventBody } from '../verdict/record/record.ts'
import { buildHeaderSettings } from '../verdict/record/run-header.ts'
import type { ChosenBackup } from './choose-backup.ts'
import { chooseImages, describeImages, type ImageChoice, type Images } from './choose-images.ts'
import type { Expected } from './expectations.ts'
import type { Backup } from './find-backup.ts'
import { inspectBinary } from './host-binary.ts'
import { type IsolatedServer, type SealAccess, startIsolatedServer } from './isolated-server.ts'
import { isolateOnHost } from './isolation/bubblewrap.ts'
import { isolateInContainers, startShell } from './isolation/containers.ts'
import type { Isolation } from './isolation/isolation.ts'
import { askForKeys, checkKeySource, type KeySource, type Keys } from './keys.ts'
import { SNAPSHOT_TEST } from './kinds.ts'
import { checkMemory } from './memory.ts'
import { type OwnSeal, requireOwnType } from './own-seal.ts'
import { type Excuse, readContents } from './read-contents.ts'
import type { SnapshotPlan } from './record/plan.ts'
import { acceptsToken, checkHealth, RestoreFailed, restore } from './restore.ts'
import { resolveSealAccess, withoutSealSecrets } from './seal/seal.ts'
import { checkConfig, checkNeeds, tryUpgrade } from './upgrade.ts'
import { CutOff, describeLimits, type Limits } from './upload.ts'

/** The user's procedure that checks the restored data, and the file that has it. */
export type CheckProcedure = {
  readonly name: string
  readonly path: string
  readonly runbook: UserRunbook
}

type SnapshotTest = ImageChoice &
  KeySource & {
    readonly backup: ChosenBackup
    readonly expected: Expected
    readonly ownSeal: OwnSeal
    /** A server binary of this host. If set, the test needs no container engine. */
    readonly binary?: string | undefined
    /** The file, folder or bucket that the user named. */
    readonly location: string
    /** Started before the search for the backup. */
    readonly clock: Clock
    /** Path of the servers' configuration, for the seal and the newer release. */
    readonly config?: string | undefined
    /** The limits of the listener in that configuration. */
    readonly limits: Limits
    readonly procedure?: CheckProcedure | undefined
    /** Where the folder of the run is created. */
    readonly out: string
    /** The command line. */
    readonly options: readonly string[]
    readonly onEvent: (event: Event) => void
  }

const NAME = 'snapshot-test'

/**
 * Restores a snapshot in an isolated server, reads its secrets, runs the user's checks, and leaves a
 * record like that of any run. The verdict is `failed` only when the snapshot is damaged, cannot
 * be unsealed with the right keys, or lacks data. It is `inconclusive` when that could not be tested.
 */
export async function testSnapshot(test: SnapshotTest): ReturnType<typeof recordRun> {
  const { location, image, binary, upgradeTo, config, procedure, options } = test
  // A test that cannot reach Docker still leaves a record.
  const engine = binary ? undefined : await connectEngine().catch((error: Error) => error)
  const withoutEngine = { os: platform(), title: binary ? 'bubblewrap' : 'no container engine' }
  const userFiles = [procedure?.path, config].filter((path) => path !== undefined)
  const plan = buildSnapshotPlan(test)
  const servers = [{ product: plan.product, version: plan.version }]
  const header = {
    options,
    settings: buildHeaderSettings({
      location,
      image,
      binary,
      upgradeTo,
      config,
      runbook: procedure?.path,
    }),
    inputs: Object.fromEntries(userFiles.map((path) => [path, fingerprint(path)])),
    host: describeRunHost(engine instanceof Error ? withoutEngine : (engine ?? withoutEngine)),
  }
  const run = { kind: SNAPSHOT_TEST, plan, header, servers, describeError }
  return recordRun(TASKS, { ...test, ...run, connection: engine, secrets: [] })
}

/** Only a failed restore, upload or procedure fails the snapshot. Other errors leave it untested. */
function describeError(blame: Blame, error: unknown): EventBody {
  const isAboutSnapshot =
    error instanceof RestoreFailed ||
    error instanceof StepFailed ||
    (error instanceof CutOff && !error.isAssumed)
  if (isAboutSnapshot || isBug(error)) return buildErrorEvent(blame, error)
  const { because, explanation = [], output = '' } = getErrorReason(error)
  const details = [...explanation, markForeign(output)].filter(Boolean)
  return notTested(`not tested, because ${because}`, details.length > 0 ? details : undefined)
}

const notTested = (text: string, explanation?: readonly string[]): EventBody => ({
  type: 'doubt',
  kind: 'not-tested',
  text,
  ...(explanation && { explanation }),
})

/** What the tasks of a snapshot test share. */
type Context = SnapshotTest &
  Keys & {
    readonly events: EventLog
    /** Unset if the test uses a binary of this host. */
    readonly connection: Engine | Error | undefined
    /** Keys and tokens, none of which may appear in the record. */
    readonly secrets: Secret[]
    step: StepRecorder
    file: NonNullable<Backup['file']>
    seal: StoredSeal
    /** Unset for a Shamir seal. */
    autoUnseal?: SealAccess | undefined
    /** The image or binary that restores the snapshot. */
    release: Image
    isolate: () => Promise<Isolation>
    resources: AsyncDisposableStack
    /** `run` is the ID in the names of the test's containers and volumes. */
    containers?: { readonly engine: Engine; readonly images: Images; readonly run: string }
    server: IsolatedServer
  }

const TASKS: TaskList<Context> = [
  { title: 'check the file', phase: 'body', setup: checkFile },
  // The images come before the seal and the keys, because the test may refuse their servers.
  { title: 'get the images', setup: getImages },
  { title: 'check the seal', when: ({ seal }) => seal?.type !== 'shamir', setup: checkSeal },
  // A lost seal key fails the backup, also on a host without Docker.
  { title: 'require a container engine', setup: requireEngine },
  { title: 'inspect the binary', when: ({ binary }) => Boolean(binary), setup: getBinary },
  { title: 'get the keys', setup: getKeys },
  {
    title: 'start an isolated server',
    setup: startServer,
    teardown: ({ resources }) => resources?.disposeAsync(),
  },
  { title: 'restore the snapshot', setup: restoreFile },
  { title: 'check the restored data', setup: checkData },
]

/** Finds the problems that need neither keys nor Docker. */
async function checkFile(context: Context): Promise<void> {
  const { backup, connection, events } = context
  const requireValidFile = async () => {
    if (backup.file && !backup.snapshot.problem) return backup.file
    throw new RestoreFailed({
      because: 'the backup cannot be restored',
      explanation: [`it is ${backup.snapshot.problem}`],
    })
  }
  context.step = createStepRecorder(events)
  context.file = await context.step('Read the snapshot', requireValidFile, 0)
  if (!(connection instanceof Error)) {
    const memory = connection
      ? { available: getAvailableMemory(connection), total: connection.memoryBytes }
      : {
          available: Math.min(freemem(), process.constrainedMemory() || freemem()),
          total: totalmem(),
        }
    const text = checkMemory(backup.snapshot.size, memory, keepsAudit(context))
    events.add({ type: 'note', text })
  }
  const { seal } = backup.snapshot
  if (seal === undefined) throw new Error('the snapshot does not say which keys unseal it')
  context.seal = seal
  requireOwnType(seal, context.ownSeal)
  checkKeySource(seal, context)
}

/** A procedure or a newer release must find the audit devices of the snapshot. */
const keepsAudit = ({ procedure, upgradeTo }: Context): boolean =>
  (procedure ?? upgradeTo) !== undefined

/** Does nothing with `--binary`, or if the container engine is unreachable. */
async function getImages(context: Context): Promise<void> {
  const { connection: engine, backup, events } = context
  if (engine === undefined || engine instanceof Error) return
  const note = (text: string) => events.add({ type: 'note', text })
  const images = await chooseImages(engine, backup.snapshot, context, note)
  for (const line of describeImages(images)) say(line)
  events.add({ type: 'programs', programs: listPrograms([images.server, images.newer]) })
  await sweep(engine.docker)
  const run = `${NAME}-${randomBytes(3).toString('hex')}`
  context.containers = { engine, images, run }
  context.release = images.server
  context.isolate = () => {
    context.resources.defer(() => removeRun(engine.docker, run))
    return isolateInContainers(engine, run, images.base)
  }
}

function requireEngine({ connection }: Context): void {
  if (!(connection instanceof Error)) return
  throw new Error(`${getErrorMessage(connection)}. On Linux, --binary vault needs no Docker`)
}

async function getBinary(context: Context): Promise<void> {
  const { binary = '', backup, product = backup.snapshot.product ?? 'vault' } = context
  const release = await inspectBinary(binary, product)
  say(`${product} binary: ${release.reference} (${release.id})`)
  context.events.add({ type: 'programs', programs: listPrograms([release]) })
  context.release = release
  context.isolate = () => isolateOnHost(release.reference, context.resources)
}

async function getKeys(context: Context): Promise<void> {
  const { seal, procedure, secrets, signal } = context
  const keys = await askForKeys(seal, context, procedure !== undefined, signal)
  secrets.push(...keys.shares, ...(keys.token ? [keys.token] : []))
  Object.assign(context, keys)
}

async function checkData(context: Context): Promise<void> {
  const { events, step } = context
  const isOwn = await isOwnCluster(context)
  const token = isOwn ? await findToken(context) : undefined
  const read = (progress: Progress) =>
    recordContents(context, token, listExcuses(context), progress)
  const { clusterId } = await step('Read its data', read)
  events.add({ type: 'note', text: `cluster ID: ${clusterId}` })
  if (!isOwn) return
  await runChecks(context, token, 'cli')
  await checkUpgrade(context, token)
}

/** Runs one step. `from` is its start on the run's clock, if the step began earlier. */
type StepRecorder = <T>(
  title: string,
  act: (progress: Progress) => Promise<T>,
  from?: number,
) => Promise<T>

/** Returns a function that records how long each step takes, and shows the progress of long ones. */
function createStepRecorder(events: EventLog): StepRecorder {
  const about = { type: 'step', procedure: NAME, origin: 'built-in' } as const
  let number = 0
  return async (title, act, from = events.clock.now()) => {
    const step = { ...about, number: ++number, title, from }
    try {
      const result = await withProgress(title, act)
      events.add({ ...step, to: events.clock.now(), outcome: 'done' })
      return result
    } catch (error) {
      const why = getErrorMessage(error)
      events.add({ ...step, to: events.clock.now(), outcome: 'failed', why })
      throw error
    }
  }
}

/** Checks that the snapshot's auto-unseal can be used. @throws with a hint, if it cannot */
async function checkSeal(context: Context): Promise<void> {
  const { seal, ownSeal, config, events, step, secrets } = context
  const autoUnseal = await step('Check its seal', async () => {
    const text = config ? readUserText(config, AS_WRITTEN) : ''
    const access = await resolveSealAccess(seal, text, ownSeal.kmsKeys)
    secrets.push(...(access?.secrets ?? []))
    await access?.check()
    return access
  })
  if (autoUnseal?.replacements.length) {
    events.add({ type: 'note', text: `seal "${seal.type}": ${autoUnseal.replacements.join('; ')}` })
  }
  context.autoUnseal = autoUnseal
}

async function startServer(context: Context): Promise<void> {
  const { isolate, release, autoUnseal, signal, limits, events, step } = context
  context.resources = new AsyncDisposableStack()
  const server = await step('Start an isolated server', async () =>
    startIsolatedServer(await isolate(), release, autoUnseal, signal, limits),
  )
  events.add({ type: 'server', node: 'isolated', version: server.version, image: release.id })
  const hosts = autoUnseal?.routes.map(({ url }) => url.host).join(', ')
  const title = `the server can reach ${hosts ? `only its seal (${hosts})` : 'no other host'}`
  events.check({ id: 'isolated', title }, 'a test connection was refused') // or it would not run
  context.server = server
}

async function restoreFile(context: Context): Promise<void> {
  const { backup, server, file, seal, shares, limits, events, step } = context
  const { version } = server
  const from = events.clock.now()
  context.server = await step('Restore the snapshot', (progress) =>
    restore(server, file.path, { ...backup.snapshot, seal }, shares, progress).catch((cause) => {
      // Another release may refuse good data, and so may a server without Enterprise.
      const isSameRelease = isUsersServer(context) || version === backup.snapshot.version
      const isConclusive = isSameRelease && !getErrorMessage(cause).includes('no namespace')
      if (isConclusive || !(cause instanceof RestoreFailed)) throw cause
      throw new Error(
        `${version} cannot restore the snapshot, but your own servers might be able to. Name theirs with --image or --binary. ${getErrorMessage(cause)}`,
        { cause },
      )
    }),
  )
  events.add({ type: 'restore', from, to: events.clock.now(), sha256: file.sha256 })
  const withinLimits = { id: 'listener-limits', title: 'the listener accepts the upload' }
  events.check(withinLimits, describeLimits(limits, file.bytes))
}

/** Compares the cluster ID, which is encrypted in the file, and needs no token once it is restored. */
async function isOwnCluster({ expected, server, events }: Context): Promise<boolean> {
  const { clusterId, baselines = [] } = expected.facts.expected ?? {}
  const wanted = [clusterId, baselines[0]?.clusterId]
  const { cluster_id: found } = await server.api.call<{ cluster_id: string }>(
    'GET',
    'sys/seal-status',
  )
  if (wanted.every((id = found) => id === found)) return true
  events.add({ type: 'note', text: 'this is another cluster, so it gets no token or recovery key' })
  return false
}

/** Returns the user's token if it is valid, or without one a root token from the key shares. */
async function findToken({ token: given, shares, events, secrets, server: { api } }: Context) {
  const token = given ?? (await generateRootToken(api, shares))
  if (token === undefined) return undefined
  secrets.push(token)
  if (await acceptsToken(api.withToken(token))) return token
  const text = 'the restore succeeded, but your token is newer than the snapshot, or has expired'
  events.add(notTested(text))
  return undefined
}

/** Reads and records the server's data. `upgrade` names a newer release. */
async function recordContents(
  context: Context,
  token: Secret | undefined,
  excuses: readonly Excuse[],
  progress: Progress,
  upgrade?: string,
) {
  const { backup, file, server, upgradeTo, events } = context
  const options = {
    path: file.path,
    hasToken: token !== undefined,
    isCompared: upgradeTo !== undefined,
    keepsAudit: keepsAudit(context),
    excuses,
    signal: server.signal,
    progress,
  }
  const reading = readContents(server.api.withToken(token), backup.snapshot, options)
  // If the server has failed meanwhile, its error is the finding, and not each refused request.
  const contents = await reading.finally(() => checkHealth(server))
  events.add({ type: 'contents', ...contents, upgrade })
  return contents
}

/** Whether the user has named the program of their servers. If not, their edition may differ. */
const isUsersServer = ({ image, binary }: Context): boolean => (image ?? binary) !== undefined

/** Lists the failures that the user's own servers might not have. */
function listExcuses(context: Context): readonly Excuse[] {
  const { backup, upgradeTo, release: server } = context
  const { product = 'vault', version } = backup.snapshot
  if (isUsersServer(context) || server.name !== product) return []
  const isSubstitute = upgradeTo === undefined && server.version !== version
  return isSubstitute ? ['missing-plugin', 'refused-policy'] : ['missing-plugin']
}

/** Tests the upgrade of `--upgrade-to`, if any. */
async function checkUpgrade(context: Context, firstToken: Secret | undefined): Promise<void> {
  const { config, containers, procedure, release: old, events, step } = context
  if (containers?.images.newer === undefined) return
  const { newer } = containers.images
  const title = formatImageRelease(newer)
  const upgrade = { ...context, ...containers, old, newer }
  if (config === undefined) await checkNeeds(upgrade)
  else await checkConfig(upgrade, withoutSealSecrets(readUserText(config, AS_WRITTEN)))
  const hadChecks = procedure !== undefined && firstToken !== undefined
  const token = hadChecks ? await restoreAgain(context) : firstToken
  const upgraded = await step(`Start ${title} on the same data`, () =>
    tryUpgrade(upgrade, context.server),
  )
  if (upgraded === undefined) return
  context.server = upgraded
  // `tryUpgrade` has reported the plugins that are missing.
  const read = (progress: Progress) =>
    recordContents(context, token, ['missing-plugin'], progress, title)
  await step(`Read its data with ${title}`, read)
  const passes = `${title} passes your checks, as ${formatImageRelease(old)} did`
  await runChecks(context, token, 'newerCli').catch((error) => {
    if (error instanceof StepFailed) events.check(passes, 'yes', 'no')
    throw error
  })
  if (hadChecks && token) events.check(passes, 'yes')
}

/**
 * Replaces the server, and returns a token for it. The user's checks may have changed the data, such
 * as by using up a secret ID, and both releases must get the same data.
 */
async function restoreAgain(context: Context): Promise<Secret | undefined> {
  const { backup, file, seal, shares, isolate, release, autoUnseal, signal, limits } = context
  context.server = await context.step('Restore the snapshot again', async (progress) => {
    await context.resources.disposeAsync()
    context.resources = new AsyncDisposableStack()
    const empty = await startIsolatedServer(await isolate(), release, autoUnseal, signal, limits)
    return restore(empty, file.path, { ...backup.snapshot, seal }, shares, progress)
  })
  return findToken(context)
}

/** Runs the user's procedure against the current server, and then checks the server's health. */
async function runChecks(context: Context, token: Secret | undefined, cli: Cli): Promise<void> {
  const checkLast = () => context.step('Check its health', () => checkHealth(context.server))
  await runProcedure(context, token, cli).finally(checkLast)
}

type Cli = 'cli' | 'newerCli'

async function runProcedure(
  { procedure, containers, secrets, events, signal }: Context,
  token: Secret | undefined,
  cli: Cli,
): Promise<void> {
  if (procedure === undefined || token === undefined || containers === undefined) return
  const { engine, run, images } = containers
  const shell = await startShell(engine, run, { ...images, cli: images[cli] }, token)
  const host = createContainerHost(async () => shell, { secrets })
  const operator = new Operator(host, events)
  signal.addEventListener('abort', () => operator.close().catch(() => {}))
  await operator.run(procedure.name, {
    runbook: procedure.runbook,
    onStep: () => signal.throwIfAborted(),
  })
}

function buildSnapshotPlan({
  backup,
  expected,
  declared,
  upgradeTo,
  product: wanted,
}: SnapshotTest): SinglePlan<SnapshotPlan> {
  const { name, file, skipped, damaged, choice, snapshot } = backup
  const { savedAt, problem, warning, version = '', seal, peers, policies } = snapshot
  // In an upgrade test, `--product` names the product of the newer release.
  const product =
    (upgradeTo ? undefined : wanted) ?? snapshot.product ?? declared.product ?? 'vault'
  const { GITHUB_ACTOR, GITLAB_USER_LOGIN } = process.env
  return {
    kind: 'snapshot-test',
    name: NAME,
    title: `Restore ${choice.kind === 'random' ? 'a random older' : 'the latest'} snapshot in an isolated server`,
    source: 'snapshot test',
    product,
    version: product === (snapshot.product ?? product) ? version : '',
    objectives: [
      { id: 'recovery', kind: 'restore', source: 'snapshot test' },
      ...expected.objectives,
    ],
    backupKeys: expected.backupKeys,
    drilled: expected.drilled,
    setup: expected.setup,
    backup: {
      name,
      bytes: file?.bytes,
      sha256: file?.sha256,
      savedAt,
      problem,
      warning,
      opensWith: seal && describeKeys(seal),
      seal: seal && { type: seal.type, keyIds: seal.keyIds },
      peers: peers.map(({ id }) => id),
      policies,
      skipped: skipped.map((other) => ({ name: other.name, is: other.is })),
      damaged,
      choice,
      inventory: snapshot.inventory,
      cluster: problem ? undefined : toClusterFacts(snapshot),
      ...expected.facts,
      by: `${GITHUB_ACTOR ?? GITLAB_USER_LOGIN ?? userInfo().username}@${hostname()}`,
    },
  }
}
