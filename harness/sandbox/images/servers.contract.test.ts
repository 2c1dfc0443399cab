import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { forgeSnapshot } from '../../../tests/support/forged-snapshot.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { runShell, shell } from '../../../tests/support/run-shell.ts'
import { buildTestImage } from '../../../tests/support/test-images.ts'
import { startCluster } from '../../index.ts'
import { connectEngine } from '../engine/engine.ts'
import { resolveImages } from './images.ts'

const DRILL = 'node "$CHECKOUT/harness/cli.ts"'
const SNAPSHOT = '"$CHECKOUT/fixtures/snapshots/openbao-shamir.snap"'
const TEST = `${DRILL} snapshot test --max-age 36500d`

/** No package of so old a release exists, and the refusal needs only its `version` command. */
async function buildOldImage(): Promise<string> {
  const engine = await connectEngine()
  const { base } = await resolveImages(engine, ['base'], { offline: true })
  const folder = newFolder()
  writeFileSync(join(folder, 'bao'), '#!/bin/sh\necho "OpenBao v2.3.2 (b1a68f5)"\n', {
    mode: 0o755,
  })
  writeFileSync(join(folder, 'Dockerfile'), `FROM ${base.reference}\nCOPY bao /usr/bin/\n`)
  const image = await buildTestImage('old-openbao:stand-in', folder)
  onTestFinished(async () => {
    const filters = { reference: [image, 'vault-drill/openbao:stand-in-*'] }
    for (const { RepoTags } of await engine.docker.listImages({ filters })) {
      for (const tag of RepoTags ?? []) await engine.docker.getImage(tag).remove()
    }
  })
  return image
}

test('an older binary in an image is refused, although its tag is no version', async () => {
  const image = await buildOldImage()
  const variable = `DRILL_IMAGE_OPENBAO=${image}`
  const refusal = `the image ${image}: OpenBao 2.3.2 is not supported; use 2.4 or later`
  for (const [command, code] of [
    [`${variable} ${DRILL} run leader-crash --product openbao`, 64],
    [`${TEST} ${SNAPSHOT} --image ${image} --shares-fd 0`, 2],
    [`${TEST} ${SNAPSHOT} --upgrade-to ${image} --shares-fd 0`, 2],
  ] as const) {
    const { status, printed } = await runShell(`${command} --offline`, newFolder())
    expect(printed.replaceAll(/\s+/g, ' ')).toContain(refusal)
    expect(status).toBe(code)
  }
})

test("a snapshot test refuses the project's older release, which has written the snapshot", async () => {
  const folder = newFolder()
  await shell(`tar -xzf ${SNAPSHOT} state.bin`, folder)
  const entries = readFileSync(join(folder, 'state.bin'), 'latin1')
  const older = entries.replaceAll(/(?<=core\/versions\/)2\.\d\.\d/g, '2.3.2')
  writeFileSync(join(folder, 'a.snap'), forgeSnapshot(Buffer.from(older, 'latin1')))
  writeFileSync(
    join(folder, 'vault-drill.yaml'),
    'objectives: { rto: 1h, rpo: 1h }\nserver: { product: openbao, version: 2.3.2 }',
  )
  const { status, printed } = await runShell(`${TEST} a.snap --offline --shares-fd 0`, folder)
  expect(printed).toContain('vault-drill.yaml:2: server.version: OpenBao 2.3.2 is not supported')
  expect(status).toBe(2)
})

test('the library refuses an older release', async () => {
  await expect(startCluster({ vaultVersion: '1.14.10', offline: true })).rejects.toThrow(
    'HashiCorp Vault 1.14.10 is not supported',
  )
})
