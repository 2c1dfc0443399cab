import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import { minutes } from '../../harness/lib/time.ts'
import { connectEngine } from '../../harness/sandbox/engine/engine.ts'
import { waitForProgressEnd } from '../../harness/sandbox/images/assemble.ts'
import { resolveImages } from '../../harness/sandbox/images/images.ts'
import { shell } from './run-shell.ts'

/** Builds the Dockerfile of a folder as `vault-drill/NAME`, with Docker's cache. Returns the tag. */
export async function buildTestImage(
  name: string,
  folder: string,
  buildargs = {},
): Promise<string> {
  const { docker } = await connectEngine()
  const progress = await docker.buildImage(spawn('tar', ['-C', folder, '-c', '.']).stdout, {
    t: `vault-drill/${name}`,
    labels: { 'vault-drill.component': 'test' },
    buildargs,
    networkmode: 'host',
    forcerm: true,
    abortSignal: AbortSignal.timeout(minutes(15)),
  })
  await waitForProgressEnd(progress)
  return `vault-drill/${name}`
}

/** Builds a look-alike of `node:24-slim`, from this host's Node and npm. */
export const buildNodeImage = (): Promise<string> =>
  inNewFolder(async (folder) => {
    const { base } = await resolveImages(await connectEngine(), ['base'])
    await shell(COPY_NODE, folder)
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${base.reference}\nCOPY local /usr/local\n`)
    return buildTestImage('like-node', folder)
  })

/** A script that copies this host's Node and npm to `local/`, where any user can run them. */
export const COPY_NODE = `mkdir -p local/bin local/lib/node_modules; cp "$(command -v node)" local/bin/
  cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." local/lib/node_modules/npm
  ln -s ../lib/node_modules/npm/bin/npm-cli.js local/bin/npm`
