import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { collect } from './packages.ts'

const release = readFileSync('/etc/os-release', 'utf8')
const [, suite = ''] = /^VERSION_CODENAME=(\w+)$/m.exec(release) ?? []

/** Repositories of this host, with their origin: after "apt-get update", apt knows it. */
const REPOSITORIES = {
  'http://mirror.example/debian': 'Debian',
  'mirror+file:/etc/apt/mirrors/debian.list': 'Debian', // cloud instances have this
  'https://download.docker.com/linux/debian': 'Docker',
}

test('an image uses only those repositories and programs of its host that it can reach', async () => {
  const context = mkdtempSync(join(tmpdir(), 'apt-'))
  onTestFinished(() => {
    delete process.env.APT_CONFIG
    rmSync(context, { recursive: true })
  })
  const write = (name: string, lines: readonly string[]) =>
    writeFileSync(join(context, name), lines.map((line) => `${line}\n`).join(''))
  mkdirSync(join(context, 'lists/partial'), { recursive: true })
  for (const [uri, origin] of Object.entries(REPOSITORIES)) {
    const file = uri.replace(/^[\w+]+:(\/\/)?/, '').replaceAll('/', '_')
    const about = [`Origin: ${origin}`, `Codename: ${suite}`, 'Components: main']
    write(`lists/${file}_dists_${suite}_InRelease`, about)
    for (const arch of ['amd64', 'arm64']) {
      write(`lists/${file}_dists_${suite}_main_binary-${arch}_Packages`, ['Package: a'])
    }
  }
  write(
    'sources.list',
    Object.keys(REPOSITORIES).map((uri) => `deb ${uri} ${suite} main`),
  )
  write('apt.conf', [
    `Dir::Etc::SourceList "${context}/sources.list";`,
    'Dir::Etc::SourceParts "/dev/null";',
    `Dir::State::Lists "${context}/lists/";`,
    `Dir::Cache "${context}";`,
    'Acquire::http::Proxy-Auto-Detect "/usr/bin/auto-apt-proxy";',
  ])
  process.env.APT_CONFIG = join(context, 'apt.conf')
  const { signal } = new AbortController()
  const build = { name: 'base', version: 'trixie', arch: process.arch, signal } as const
  await collect.base?.({ ...build, context, scratch: context })
  const read = (name: string) => readFileSync(join(context, name), 'utf8')
  // The mirrors of another distribution, such as Ubuntu, are of no use to a Debian image.
  const isDebian = /^ID=debian$/m.test(release)
  expect(read('host.list')).toBe(isDebian ? 'deb http://mirror.example/debian/ trixie main\n' : '')
  expect(read('host.conf')).not.toContain('auto-apt-proxy')
})
