/**
 * Runs the steps of each generated job, as a user who is not root, on nights that are red, leak a
 * secret, or have shards. tests/tutorials.contract.test.ts runs the job with the whole night.
 */

import { existsSync, globSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { runGitHubJob } from '../../../tests/support/github-job.ts'
import { createOrdinaryUser } from '../../../tests/support/ordinary-user.ts'
import { shell } from '../../../tests/support/run-shell.ts'
import { ensureHostProgram } from '../../lib/packages/host-programs.ts'
import { ensureTool } from '../../lib/packages/packages.ts'
import { shellQuote } from '../../lib/quoted.ts'
import { CI_FILES, type CiSystem } from './write-job.ts'

/** Writes the root token of its sandbox into its own run, where no filter can mask it. */
const LEAK = `import { writeFileSync } from 'node:fs'
import { noLostWrites, scenario, step } from 'vault-drill'
export default scenario('', {
  steps: [step('', async ({ cluster }) =>
    writeFileSync('reports/latest/leak/note.txt', cluster.rootToken.reveal()))],
  objectives: [noLostWrites()],
})`

/** Fails a check. A missed time would be inconclusive on a disturbed host. */
const RED = `import { noLostWrites, scenario, step } from 'vault-drill'
export default scenario('', {
  steps: [step('', async (drill) => void (await drill.check('the number of nodes', 9, async () => 3)))],
  objectives: [noLostWrites()],
})`

/**
 * Writes a job into a new repository, whose project is in `dr/`.
 * @param edit a script that changes the project first
 */
async function writeJob(system: CiSystem, scenarios: readonly string[], shards = 1, edit = '') {
  const user = await createOrdinaryUser(
    `git init -q; mkdir dr; mv *.tgz dr; cd dr
    echo ${shellQuote(LEAK)} > leak.scenario.ts
    echo ${shellQuote(RED)} > red.scenario.ts
    cp "$CHECKOUT/fixtures/user-machine/vault-drill.yaml" .
    printf '%s\\n' 'scenarios: [leak.scenario.ts, red.scenario.ts]' 'suites: { nightly: [${scenarios}] }' >> vault-drill.yaml
    ${edit}
    vault-drill init --ci ${system} --shards ${shards}
    cd ../..; ssh-keygen -q -t ed25519 -N '' -f key; echo "ci@example.com $(cat key.pub)" > signers`,
  )
  const text = readFileSync(join(user.project, CI_FILES[system]), 'utf8')
  expect(text).not.toContain(tmpdir())
  return {
    ...user,
    file: parse(text),
    key: readFileSync(join(user.home, 'key'), 'utf8').trim(),
    verify: (path: string) =>
      shell(`vault-drill evidence verify ${path} --signers ../signers`, user.project),
  }
}

type GitHubJob = Awaited<ReturnType<typeof runGitHubJob>>

/** Lists the paths that the job has uploaded or cached, by the first line of each. */
const listStored = ({ actions }: GitHubJob) =>
  actions
    .filter(({ uses }) => /upload|save/.test(uses ?? ''))
    .map((step) => step.with?.path?.split('\n')[0])

const ON_MONDAY = { CI_PIPELINE_CREATED_AT: '2027-01-04T03:00:00Z' }

const IMAGES = expect.stringContaining('images.tar')

test('actionlint accepts the jobs for GitHub, and our own workflows', async () => {
  // Without ShellCheck, actionlint silently skips the scripts.
  await ensureTool('shellcheck', ['--version'], ['shellcheck'])
  const actionlint = shellQuote(await ensureHostProgram('actionlint'))
  await shell(`${actionlint} "$CHECKOUT"/.github/workflows/*`, tmpdir())
  for (const shards of [1, 2]) {
    using user = await writeJob('github', ['standby-loss', 'red'], shards)
    await shell(`${actionlint} ${CI_FILES.github}`, user.project)
    // Our own workflow has the jobs for a bucket of AWS.
    for (const key of ['backups: { location: gs://acme/ }', 'requirements: plan.yaml']) {
      const edit = `echo '- { title: a, source: DR 1, scenarios: [snapshot-test] }' > plan.yaml
        echo 'objectives: { rto: 30min, rpo: 1h }\n${key}' > vault-drill.yaml`
      using reader = await writeJob('github', [], shards, edit)
      expect(reader.file.jobs).toHaveProperty('records')
      await shell(`${actionlint} ${CI_FILES.github}`, reader.project)
    }
  }
})

test('the job for GitHub signs a red night, and then stores no night with a secret', async () => {
  using user = await writeJob('github', ['red'])
  const secrets = { 'secrets.DRILL_SIGNING_KEY': user.key }
  const red = await runGitHubJob(user, 'drill', secrets)
  expect(red.commands['Run the drills']).toMatchObject({ status: 1 })
  expect(listStored(red)).toEqual(['reports/latest/', 'reports/2*/run.json', IMAGES])
  expect(red.summary).toContain('the number of nodes')
  // An artifact has neither hidden files nor empty folders.
  await user.shell(
    "cp -rL reports/latest/ artifact; find artifact '(' -name '.*' -o -type d -empty ')' -delete",
  )
  expect(await user.verify('artifact')).toContain('What the run shows: Failed')

  await user.shell("sed -i 's/nightly: .red/nightly: [leak/' dr/vault-drill.yaml")
  const cached = red.values.get('steps.export.outputs.key') as string
  const context = { ...secrets, 'steps.cached.outputs.cache-matched-key': cached }
  const leaking = await runGitHubJob(user, 'drill', context)
  expect(leaking.commands).toMatchObject({
    'Load the images of earlier nights': { status: 0 },
    'Sign the run, whatever its result': { printed: expect.stringContaining('there is a secret') },
  })
  expect(listStored(leaking)).not.toContainEqual(expect.stringContaining('reports'))
  expect(leaking.summary).toBe('')
})

test('the job for GitHub uploads a shard, unless it has a secret', async () => {
  using user = await writeJob('github', ['standby-loss', 'leak'], 2)
  // Exporting the images takes long, and another test covers it.
  await user.shell(`sed -i '/xargs docker save/d' ${CI_FILES.github}`)
  const uploads = []
  for (const shard of ['1', '2']) {
    const job = await runGitHubJob(user, 'drill', { 'matrix.shard': shard })
    const [scenario] = globSync('*/plan.json', { cwd: join(user.project, 'reports/latest') })
    uploads.push([scenario, listStored(job).includes('reports/latest/')])
  }
  expect(Object.fromEntries(uploads)).toEqual({
    'standby-loss/plan.json': true,
    'leak/plan.json': false,
  })
})

test('with shards, the job for GitLab signs a red night, and stays red', async () => {
  using user = await writeJob('gitlab', ['standby-loss', 'red'], 2)
  const { variables, before_script: before } = user.file['.vault-drill']
  const { script, after_script: after } = user.file['vault-drill']
  for (const index of ['1', '2']) {
    const env = { ...variables, ...ON_MONDAY, CI_NODE_INDEX: index, CI_NODE_TOTAL: '2' }
    await user.run([...before, ...script].join('\n'), { env })
    await user.shell([...after, 'rm -r reports'].join('\n'), { env })
  }
  const env = { ...variables, CI_JOB_ID: '7', DRILL_SIGNING_KEY: user.key }
  const sign = [...before, ...user.file['vault-drill-sign'].script].join('\n')
  const { status, printed } = await user.run(sign, { env })
  expect(status, printed).toBe(1)
  expect(await user.verify('evidence-7')).toContain('1 failed, 1 passed')
})

test('the job for GitLab stores no night with a secret', async () => {
  using user = await writeJob('gitlab', ['leak'])
  const { variables, before_script: before } = user.file['.vault-drill']
  const { script, cache, artifacts } = user.file['vault-drill']
  const env = { ...variables, ...ON_MONDAY, CI_JOB_ID: '7', DRILL_SIGNING_KEY: user.key }
  expect(await user.run([...before, ...script].join('\n'), { env })).toEqual({
    status: 64,
    printed: expect.stringContaining('there is a secret'),
  })
  expect(artifacts.paths).toEqual(['evidence-$CI_JOB_ID'])
  expect(existsSync(join(user.project, 'evidence-7'))).toBe(false)
  expect(globSync(cache.paths, { cwd: user.project })).toEqual([])
})

test.for([
  ['Sunday', '17 3 * * 0', '2027-01-03T03:00:00Z', true],
  ['Monday', '17 3 * * 1-6', ON_MONDAY.CI_PIPELINE_CREATED_AT, false],
] as const)(
  'whether the night of %s has the restore that its suite lacks',
  async ([, cron, created, hasRestore]) => {
    const toDryRun = (system: CiSystem) =>
      `sed -i 's/vault-drill run /&--dry-run /' ${CI_FILES[system]}`
    using github = await writeJob('github', ['red'])
    expect(github.file.on.schedule).toContainEqual({ cron })
    await github.shell(toDryRun('github'))
    const { commands } = await runGitHubJob(github, 'drill', { 'github.event.schedule': cron })

    using gitlab = await writeJob('gitlab', ['red'])
    const { variables, before_script: before } = gitlab.file['.vault-drill']
    const script = [...before, ...gitlab.file['vault-drill'].script].join('\n')
    const env = { ...variables, CI_PIPELINE_CREATED_AT: created }
    const { printed } = await gitlab.run(script.replace('vault-drill run ', '$&--dry-run '), {
      env,
    })

    for (const plan of [commands['Run the drills']?.printed, printed]) {
      expect(plan).toMatch(/^red /m)
      expect(/^full-restore /m.test(plan ?? '')).toBe(hasRestore)
    }
  },
)
