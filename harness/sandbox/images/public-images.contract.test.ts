import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { shell } from '../../../tests/support/run-shell.ts'
import { buildTestImage } from '../../../tests/support/test-images.ts'
import { type ImageName, resolveImageVersion } from '../../lib/packages/recipe.ts'
import { connectEngine } from '../engine/engine.ts'
import { resolveImages } from './images.ts'

/**
 * Makes our own images like the public ones, for hosts without a registry. Paths, users,
 * capabilities and missing tools are those of the public Dockerfiles.
 */
const SHAPES = {
  // CAP_IPC_LOCK has the number 14.
  vault: `RUN python3 -c "import os, struct; os.setxattr('/usr/bin/vault', 'security.capability', struct.pack('<5I', 0x2000001, 1 << 14, 0, 0, 0))"
RUN install -d -o nobody /vault/file /vault/logs && rm -r /usr/bin/bash /usr/bin/python3* /usr/bin/curl
VOLUME ["/vault/file", "/vault/logs"]
USER nobody`,
  // In Alpine, /bin is a folder of its own.
  openbao: `RUN install -d -o nobody /openbao/file && rm -r /usr/bin/bash /usr/bin/python3* /usr/bin/curl
RUN /usr/bin/rm /bin && /usr/bin/mkdir /bin && /usr/bin/ln -s /usr/bin/dash /bin/sh
VOLUME /openbao/file
USER nobody`,
  awskms: `RUN chmod 644 /openbao-plugin-kms-aws
FROM scratch
COPY --from=own /openbao-plugin-kms-aws /`,
  localstack: `VOLUME /var/lib/localstack
HEALTHCHECK --interval=1s CMD false
ENTRYPOINT ["sh", "-c", "echo WARNING; exec python3 -m localstack.runtime.main"]`,
  toxiproxy: `FROM scratch
COPY --from=own /toxiproxy /
ENV LOG_LEVEL=info
ENTRYPOINT ["/toxiproxy"]
CMD ["-host=0.0.0.0"]`,
} satisfies Partial<Record<ImageName, string>>

const folder = mkdtempSync(join(tmpdir(), 'public-'))
const DRILL = 'node "$CHECKOUT/harness/cli.ts"'
let overrides = ''

beforeAll(async () => {
  const names = Object.keys(SHAPES) as (keyof typeof SHAPES)[]
  const own = await resolveImages(await connectEngine(), names)
  for (const name of names) {
    if (!own[name].reference.startsWith('vault-drill/')) continue // it is the public one
    writeFileSync(
      join(folder, 'Dockerfile'),
      `FROM ${own[name].reference} AS own\n${SHAPES[name]}\n`,
    )
    const tag = await buildTestImage(`as-public-${name}:${resolveImageVersion(name)}`, folder)
    overrides += `DRILL_IMAGE_${name.toUpperCase()}=${tag} `
  }
})
afterAll(() => rmSync(folder, { recursive: true }))

test.for([
  ['vault', 'standby-loss quorum-loss:disks-lost'],
  ['openbao', 'standby-loss'],
])(
  '%s keeps its data in a folder that its image declares as a volume',
  async ([product, scenarios]) => {
    await shell(
      `cp -r "$CHECKOUT/fixtures/projects/image-volume" ${product}; cd ${product}
    sed -i 's#/vault/#/${product}/#' vault.hcl
    ${overrides} ${DRILL} run ${scenarios} --product ${product} --offline --parallel 1`,
      folder,
    )
  },
)

test('snapshot test runs the image of --image as it is, and takes its CLI for the checks', async () => {
  const image = `vault-drill/as-public-vault:${resolveImageVersion('vault')}`
  writeFileSync(
    join(folder, 'check.md'),
    '# Check\n\n## Read\n\n```sh\nvault kv list secret\n```\n',
  )
  const printed = await shell(
    `node "$CHECKOUT/tests/support/save-snapshot.ts"
    ${DRILL} snapshot test backup.snap --image ${image} --procedure check.md --shares-fd 0 < keys`,
    folder,
  )
  expect(printed).toContain(`vault image: ${image}`)
  expect(printed).toContain(`program from ${image}`)
})
