import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { BIN } from '../../../cluster/shell.ts'
import type * as general from '../../../cluster/stubs/stub.ts'
import type { File } from '../../../lib/files.ts'
import type { DockerStack } from '../stack.ts'

/** A stub that acts on the containers of a cluster in Docker. */
export type Stub<Call = unknown> = general.Stub<Call, DockerStack>

export type Context = general.Context<DockerStack>

/** Reads a program from `bin/`, as a file to install on a host. */
export const readBinFile = (name: string): File => ({
  path: `${BIN}/${name}`,
  content: readFileSync(join(import.meta.dirname, 'bin', name)),
  mode: 0o755,
})
