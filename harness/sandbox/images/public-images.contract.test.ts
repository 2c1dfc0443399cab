import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import tar from 'tar-stream'
import { expect, onTestFinished, test } from 'vitest'
import { type ImageName, resolveImageVersion } from '../../lib/packages/recipe.ts'
import { connectEngine } from '../engine/engine.ts'
import { waitForProgressEnd } from './assemble.ts'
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
  haproxy: `RUN mv /usr/sbin/haproxy /usr/local/sbin/ && rm -r /etc/haproxy /usr/bin/python3* /usr/bin/curl /usr/bin/pkill
WORKDIR /var/lib/haproxy
STOPSIGNAL SIGUSR1
USER haproxy`,
} satisfies Partial<Record<ImageName, string>>

test('a run works with images like the public ones', async () => {
  const engine = await connectEngine()
  const names = Object.keys(SHAPES) as (keyof typeof SHAPES)[]
  const own = await resolveImages(engine, names)
  const env = { ...process.env }
  for (const name of names) {
    if (!own[name].reference.startsWith('vault-drill/')) continue // it is the public one
    const files = tar.pack()
    files.entry({ name: 'Dockerfile' }, `FROM ${own[name].reference} AS own\n${SHAPES[name]}\n`)
    files.finalize()
    const t = `vault-drill/as-public-${name}:${resolveImageVersion(name)}`
    const labels = { 'vault-drill.component': name }
    const options = { t, labels, networkmode: 'host' }
    await waitForProgressEnd(
      await engine.docker.buildImage(files as unknown as NodeJS.ReadableStream, options),
    )
    env[`DRILL_IMAGE_${name.toUpperCase()}`] = t
  }
  const out = mkdtempSync(join(tmpdir(), 'public-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const command = [join(import.meta.dirname, '../../cli.ts'), 'run', 'leader-crash', '--offline']
  const options = ['--product', 'both', '--parallel', '1', '--out', out]
  const run = spawnSync(process.execPath, [...command, ...options], { env, encoding: 'utf8' })
  expect(run.status, run.stdout + run.stderr).toBe(0)
})
