import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { DEFAULT_PATHS } from '../spec/site-names.ts'
import { loadProject, resolveSiteNames } from './project.ts'

function pathsOf(paths: string, data = '/srv/raft/') {
  const folder = mkdtempSync(join(tmpdir(), 'paths-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const config = `listener "tcp" { tls_cert_file = "/srv/tls/tls.crt" }\nstorage "raft" { path = "${data}" }`
  writeFileSync(join(folder, 'vault.hcl'), config)
  const file = join(folder, 'vault-drill.yaml')
  const rest = 'objectives: { rto: 30min, rpo: 1h }\nserver: { config: vault.hcl }'
  writeFileSync(file, `${rest}\nsite: { paths: { ${paths} } }`)
  return resolveSiteNames(loadProject(file)).paths
}

test('paths come from the project, else from the server configuration, else from the defaults', () => {
  expect(pathsOf('audit: /logs/audit.json')).toEqual({
    ...DEFAULT_PATHS,
    data: '/srv/raft',
    cert: '/srv/tls/tls.crt',
    audit: '/logs/audit.json',
  })
})

test('a relative storage path says nothing about the node', () => {
  expect(pathsOf('data: /data', './raft').data).toBe('/data')
})

test.each([
  [
    'data: /data',
    /yaml:3: site.paths.data: the value is \/data, but .*vault.hcl:2 has path = "\/srv\/raft"/,
  ],
  ['data: raft', /yaml:3: site.paths.data: expected an absolute path/],
  ['config: /etc/vault.hcl', /yaml:3: site.paths.config: .* system folder/],
  ['program: /usr/bin/v', /yaml:3: site.paths.program: .* ends in \/vault or \/bao/],
])('"%s" is refused with its line', (paths, message) => {
  expect(() => pathsOf(paths)).toThrow(message)
})
