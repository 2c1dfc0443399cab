import { execFileSync, execSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connectEngine } from './docker/engine.ts'
import { localImage } from './images/images.ts'

/** The packed file, installed in an empty folder: what people have who never saw this checkout. */
const folder = mkdtempSync(join(tmpdir(), 'package-'))
afterAll(() => rmSync(folder, { recursive: true }))

beforeAll(() => {
  const cwd = join(import.meta.dirname, '..')
  execFileSync('npm', ['pack', '--pack-destination', folder], { cwd, stdio: 'ignore' })
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  // Nothing is loaded, so people have the versions that were tested. They may have no compiler.
  const offline = '--offline --cache ./empty'
  const env = { ...process.env, CC: 'false', CXX: 'false' }
  execSync(`npm install ${offline} ./vault-drill-*.tgz`, { cwd: folder, env })
  execSync('npm install --ignore-scripts typescript@7 @types/node@24', { cwd: folder })
})

const run = (command: string, ...args: readonly string[]) =>
  spawnSync(join(folder, 'node_modules/.bin', command), args, { cwd: folder, encoding: 'utf8' })

const own = (
  limit: string,
) => `import { kill, recovery, runbook, scenario, seconds } from 'vault-drill'

export default scenario('Both standbys are killed', {
  source: 'ours',
  fault: kill('standbys'),
  repair: runbook('start-nodes'),
  objectives: [recovery(${limit}, { source: 'ours' })],
})
`

test('a scenario of your own runs, and finds its types', () => {
  writeFileSync(join(folder, 'good.scenario.ts'), own('seconds(30)'))
  const { stdout, stderr } = run('vault-drill', 'run', './good.scenario.ts', '--dry-run')
  expect(stderr).toBe('')
  expect(stdout).toContain('start-nodes (built-in)')

  writeFileSync(join(folder, 'bad.scenario.ts'), own('"30 s"'))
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

test('every scenario of ours is there', () => {
  const checkout = join(import.meta.dirname, '../drill')
  const { stdout } = spawnSync(checkout, ['list'], { encoding: 'utf8' })
  expect(run('vault-drill', 'list').stdout).toBe(stdout.replaceAll('./drill ', 'vault-drill '))
})
