import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { BIN } from '../../../cluster/shell.ts'
import type { Context, Stub } from '../../../cluster/stubs/stub.ts'
import type { File } from '../../../lib/files.ts'
import type { DockerStack } from '../stack.ts'

/** A stub that acts on the containers of a cluster in Docker. */
export type HostStub<Call = unknown> = Stub<Call, DockerStack>

export type HostContext = Context<DockerStack>

/** Reads a program from `bin/`, as a file to install on a host. */
export const readBinFile = (name: string): File => ({
  path: `${BIN}/${name}`,
  content: readFileSync(join(import.meta.dirname, 'bin', name)),
  mode: 0o755,
})
