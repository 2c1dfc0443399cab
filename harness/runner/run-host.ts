import { availableParallelism, totalmem } from 'node:os'
import type { Engine } from '../sandbox/engine/engine.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'

/** Describes the host of a run. On macOS, this is Docker's virtual machine. */
export const describeRunHost = ({
  os,
  title,
  cores = availableParallelism(),
  memoryBytes = totalmem(),
}: Pick<Engine, 'os' | 'title'> & Partial<Engine>): RunHeader['host'] => ({
  cores: Math.min(availableParallelism(), cores),
  memoryGiB: Math.round(Math.min(totalmem(), memoryBytes) / 2 ** 30),
  os,
  engine: title,
})
