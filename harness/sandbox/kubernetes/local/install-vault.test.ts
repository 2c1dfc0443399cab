import { relative } from 'node:path'
import { expect, test } from 'vitest'
import { buildServerConfig } from '../../../cluster/vault/config.ts'
import { resolveClusterImages } from '../../../drill/clusters.ts'
import type { ClusterOptions } from '../../../verdict/record/plan.ts'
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

const kubernetes: ClusterOptions = { target: 'kubernetes', kubernetes: { values: '' } }

test.each<[string, Partial<Engine>, ClusterOptions, string]>([
  ['rootless', { isRootless: true }, kubernetes, 'rootless Docker cannot run Kubernetes'],
  ['on ARM', { arch: 'arm64' }, kubernetes, 'Kubernetes needs an x86-64 Docker host'],
  ['on macOS', { isLocal: false }, { secondRegion: true }, 'that clients cannot reach from here'],
])('an engine %s is refused before images are made for it', async (_, engine, cluster, says) => {
  const plans = [{ product: 'vault', version: '2.0.1', cluster }] as const
  const images = resolveClusterImages(engine as Engine, plans, { offline: true })
  await expect(images).rejects.toThrow(says)
})
