import { relative } from 'node:path'
import { expect, test } from 'vitest'
import { buildServerConfig } from '../../../cluster/vault/config.ts'
import { resolveSystem } from '../../../drill/plan/system.ts'
import { chooseServers } from '../../../drill/suite/clusters.ts'
import { DEFAULT_PROJECT } from '../../../project/project.ts'
import type { Engine } from '../../engine/engine.ts'
import { buildPodSandbox, readFolderFiles } from './install-vault.ts'

test.each(['', './', '/'])('a chart in a folder that is given with "%s" comes as it is', (more) => {
  const here = relative('.', import.meta.dirname)
  const folder = more === './' ? `./${here}` : `${here}${more}`
  expect(readFolderFiles(folder, '/opt/chart').map(({ path }) => path)).toContain(
    '/opt/chart/common.sh',
  )
})

test.each([
  ['openbao', 'has its audit log in the configuration', true],
  ['vault', 'gets its audit log by the API', false],
] as const)('in Kubernetes, %s %s', (product, _, isThere) => {
  const stanza = /^audit "file" "file" {\n {2}options {\n {4}file_path = "stdout"\n/m
  expect(
    stanza.test(buildServerConfig(buildPodSandbox({ product, version: '2.0.1' }, {}), {})),
  ).toBe(isThere)
})

test.each<[string, Partial<Engine>, string]>([
  ['that is rootless', { isRootless: true }, 'a rootless engine cannot run Kubernetes'],
  ['on ARM', { arch: 'arm64' }, 'Kubernetes needs an x86-64 Docker host'],
])('an engine %s is refused before images are made for it', async (_, engine, says) => {
  const system = resolveSystem(DEFAULT_PROJECT, { on: 'kubernetes' }, undefined)
  await expect(chooseServers(engine as Engine, system, {})).rejects.toThrow(says)
})
