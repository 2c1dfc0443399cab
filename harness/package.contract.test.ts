import { execFileSync, execSync, spawnSync } from 'node:child_process'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connectEngine } from './docker/engine.ts'
import { localImage } from './images/images.ts'
import { deadLinksIn } from './test-support/dead-links.ts'

/** The packed file, installed in an empty folder: what a user has without this checkout. */
const folder = mkdtempSync(join(tmpdir(), 'package-'))
const installed = join(folder, 'node_modules/vault-drill')
const README = join(import.meta.dirname, '../README.md')
const readmeBefore = readFileSync(README, 'utf8')
afterAll(() => rmSync(folder, { recursive: true }))

beforeAll(() => {
  const cwd = join(import.meta.dirname, '..')
  execFileSync('npm', ['pack', '--pack-destination', folder], { cwd, stdio: 'ignore' })
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  // Nothing is downloaded, so users get the tested versions. They may have no compiler.
  const offline = '--offline --cache ./empty'
  const env = { ...process.env, CC: 'false', CXX: 'false' }
  execSync(`npm install ${offline} ./vault-drill-*.tgz`, { cwd: folder, env })
  execSync('npm install --ignore-scripts typescript@7 @types/node@24', { cwd: folder })
})

const run = (command: string, ...args: readonly string[]) =>
  spawnSync(join(folder, 'node_modules/.bin', command), args, { cwd: folder, encoding: 'utf8' })

const userScenario = (
  limit: string,
) => `import { kill, rto, runbook, scenario, seconds } from 'vault-drill'

export default scenario('Both standbys are killed', {
  fault: kill('standbys'),
  repair: runbook('start-nodes'),
  objectives: [rto(${limit})],
})
`

test("a user's scenario loads, and finds its types", () => {
  writeFileSync(join(folder, 'good.scenario.ts'), userScenario('seconds(30)'))
  const { stdout, stderr } = run('vault-drill', 'run', './good.scenario.ts', '--dry-run')
  expect(stderr).toBe('')
  expect(stdout).toContain('start-nodes (built-in)')

  writeFileSync(join(folder, 'bad.scenario.ts'), userScenario('"30 s"'))
  const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'nodenext']
  expect(run('tsc', ...options, 'good.scenario.ts').stdout).toBe('')
  expect(run('tsc', ...options, 'bad.scenario.ts').stdout).toContain('not assignable')
})

test('it knows its version, and keeps nothing in its own folder', () => {
  const { version } = JSON.parse(readFileSync(join(import.meta.dirname, '../package.json'), 'utf8'))
  expect(run('vault-drill', '--version').stdout).toBe(`${version}\n`)
  const file = join(folder, 'node_modules/vault-drill/dist/harness/docker/sweep.js')
  const script = `console.log((await import('${file}')).SANDBOX)`
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', script])
  expect(String(stdout)).toMatch(new RegExp(`^${homedir()}/`))
})

test('in a container, it reaches the server that it starts', async () => {
  const image = await localImage(await connectEngine(), 'operator')
  const snapshot = join(import.meta.dirname, '../fixtures/snapshots/openbao-shamir.snap')
  const mounts = [
    '/var/run/docker.sock:/var/run/docker.sock',
    `${process.execPath}:/node`,
    `${folder}:/package`,
    `${snapshot}:/a.snap`,
  ]
  const options = ['--rm', '-i', '--entrypoint=/node', ...mounts.map((mount) => `-v${mount}`)]
  const cli = '/package/node_modules/vault-drill/dist/harness/cli.js'
  const command = [cli, 'snapshot', 'test', '/a.snap', '--offline', '--shares-fd', '0']
  const { stdout } = spawnSync('docker', ['run', ...options, image?.reference ?? '', ...command], {
    encoding: 'utf8',
    input: 'one two three',
  })
  expect(stdout).toContain('these are not its keys') // only the server knows that
})

test('it has every built-in scenario', () => {
  const checkout = join(import.meta.dirname, '../drill')
  writeFileSync(join(folder, 'plain.yaml'), 'objectives: { rto: 10min, rpo: 15min }')
  const list = ['list', '--project', 'plain.yaml']
  const { stdout } = spawnSync(checkout, list, { cwd: folder, encoding: 'utf8' })
  expect(stdout).toContain('leader-crash')
  expect(run('vault-drill', ...list).stdout).toBe(stdout.replaceAll('./drill ', 'vault-drill '))
})

/** Paths of the packed files, without the dependencies. */
const packedFiles = () =>
  globSync('**', { cwd: installed, exclude: ['node_modules'] })
    .map((file) => join(installed, file))
    .filter((path) => statSync(path).isFile())

const filesWith = (pattern: RegExp) =>
  packedFiles().filter((path) => !path.endsWith('.png') && pattern.test(readFileSync(path, 'utf8')))

test('it has nothing of the project of the checkout', () => {
  const ofProject = /source-documents|vault-drill\.yaml$/
  expect(packedFiles().filter((path) => ofProject.test(path))).toEqual([])
  expect(filesWith(/\b(RB|HLD)\b|[aA]lpha.?[pP]ulse|source.documents/)).toEqual([])
})

test('its texts name the installed command, and have no dead links', () => {
  const documents = packedFiles().filter((path) => path.endsWith('.md'))
  expect(documents.flatMap(deadLinksIn)).toEqual([])
  expect(filesWith(/\.\/drill /).filter((path) => /\.(md|js|ts)$/.test(path))).toEqual([])
  expect(readFileSync(join(installed, 'README.md'), 'utf8')).toContain('(dist/docs/runbook.md)')
  expect(readFileSync(README, 'utf8')).toBe(readmeBefore)
})

test('init writes a project with its schema and runbook, and run uses it', () => {
  const cwd = join(folder, 'project')
  mkdirSync(cwd)
  const command = join(folder, 'node_modules/.bin/vault-drill')
  const drill = (args: string) => execFileSync(command, args.split(' '), { cwd, encoding: 'utf8' })
  drill('init --rto 10min --rpo 15min')
  drill('init --runbook')
  const [, schema = ''] =
    /\$schema=(.+)/.exec(readFileSync(`${cwd}/vault-drill.yaml`, 'utf8')) ?? []
  expect(existsSync(schema)).toBe(true)
  const plan = drill('run full-restore --dry-run')
  expect(plan).toMatch(/RTO.*10 min/)
  expect(plan).toMatch(/RPO.*15 min/)
  expect(plan).toContain('runbook/restore-cluster.md')
})
