/** Runs the steps of each generated job, as a user who is not root. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { runShell, shell } from '../../../tests/support/run-shell.ts'
import { COPY_NODE, PACK } from '../../../tests/support/test-images.ts'
import { ensureHostProgram } from '../../lib/packages/host-programs.ts'
import { ensureTool } from '../../lib/packages/packages.ts'
import { shellQuote } from '../../lib/quoted.ts'
import { CI_FILES, type CiSystem } from './write-job.ts'

const home = mkdtempSync(join(tmpdir(), 'ci-'))
const DRILL = 'node "$CHECKOUT/harness/cli.ts"'

beforeAll(async () => {
  await shell(
    `${PACK}; ${COPY_NODE}; ssh-keygen -q -t ed25519 -N '' -f key
    echo "ci@example.com $(cat key.pub)" > signers; chown -R nobody .`,
    home,
  )
})
afterAll(() => rmSync(home, { recursive: true }))

/** Writes a job into a new repository, whose project is in `dr/`. No cluster meets its failover. */
async function writeJob(system: CiSystem, scenarios: readonly string[]) {
  const folder = mkdtempSync(join(home, 'repository-'))
  await shell(
    `git init -q; mkdir dr; cd dr; cp ${home}/*.tgz .
    sed 's/failover: 30s/failover: 300ms/' "$CHECKOUT/fixtures/user-machine/vault-drill.yaml" > vault-drill.yaml
    echo 'suites: { nightly: [${scenarios}] }' >> vault-drill.yaml
    ${DRILL} init --ci ${system} --shards ${scenarios.length}; chown -R nobody ..`,
    folder,
  )
  const text = readFileSync(join(folder, CI_FILES[system]), 'utf8')
  expect(text).not.toContain(tmpdir())
  const asRunner = (script: string, env: object) => {
    const all = {
      HOME: home,
      DRILL_SIGNING_KEY: readFileSync(join(home, 'key'), 'utf8').trim(),
      ...env,
    }
    const variables = Object.entries(all).map(([name, value]) => shellQuote(`${name}=${value}`))
    const user = '--reuid nobody --regid "$(stat -c %g /var/run/docker.sock)" --clear-groups'
    const path = `PATH=$(tr '\\n' : < .path):${home}/local/bin:/usr/bin:/bin`
    return runShell(
      `[ -e .path ] || install -o nobody /dev/null .path
      setpriv ${user} env -i ${path} ${variables.join(' ')} bash -ec ${shellQuote(script)}`,
      folder,
    )
  }
  const verify = (path: string) =>
    shell(`${DRILL} evidence verify ${path} --signers ../signers`, folder)
  return { folder, file: parse(text), asRunner, verify }
}

test('actionlint accepts the jobs for GitHub, and our own workflows', async () => {
  // Without ShellCheck, actionlint silently skips the scripts.
  await ensureTool('shellcheck', ['--version'], ['shellcheck'])
  const actionlint = shellQuote(await ensureHostProgram('actionlint'))
  await shell(`${actionlint} "$CHECKOUT"/.github/workflows/*`, home)
  for (const scenarios of [['standby-loss'], ['standby-loss', 'leader-crash']]) {
    await shell(actionlint, (await writeJob('github', scenarios)).folder)
  }
})

test('the job for GitHub installs the package, runs the night, and signs it', async () => {
  const { folder, file, asRunner, verify } = await writeJob('github', ['standby-loss'])
  const env = {
    ...file.env,
    RUNNER_TEMP: folder,
    GITHUB_PATH: '.path',
    GITHUB_STEP_SUMMARY: 'summary',
  }
  const { steps } = file.jobs.drill
  for (const { run = ':' } of steps) {
    const { status, printed } = await asRunner(run, env)
    expect(status, printed).toBe(0)
  }
  // An artifact has neither hidden files nor empty folders.
  await shell(
    `cp -rL ${steps.at(-1).with.path} artifact; find artifact '(' -name '.*' -o -type d -empty ')' -delete`,
    folder,
  )
  expect(await verify('artifact')).toContain('What the run shows: Passed')
})

test('with shards, the job for GitLab signs a red night, and stays red', async () => {
  const { file, asRunner, verify } = await writeJob('gitlab', ['standby-loss', 'leader-crash'])
  const { variables, before_script: before } = file['.vault-drill']
  for (const index of [1, 2]) {
    const env = { ...variables, CI_NODE_INDEX: index, CI_NODE_TOTAL: 2 }
    await asRunner([...before, ...file['vault-drill'].script].join('\n'), env)
    await asRunner(`${file['vault-drill'].after_script}; rm -r reports`, env)
  }
  const script = [...before, ...file['vault-drill-sign'].script].join('\n')
  const { status, printed } = await asRunner(script, { ...variables, CI_JOB_ID: 7 })
  expect(status, printed).toBe(1)
  expect(await verify('evidence-7')).toContain('1 failed, 1 passed')
})
