import { closeSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { readPastLimit } from './read-file.ts'

const O_CLOEXEC = 0o2000000

/** The content, or the read error, of each descriptor that {@link hideFromChildren} closed. */
const closed = new Map<number, Buffer | Error>()

/**
 * Keeps child processes from inheriting these file descriptors or their duplicates. On Linux, Node
 * sets close-on-exec only up to descriptor 15, and has no API for the flag. So any descriptor
 * without the flag is read into memory and closed.
 */
export function hideFromChildren(descriptors: readonly number[]): void {
  if (process.platform !== 'linux') return // on macOS, Node passes on no descriptor by default
  const files = descriptors.flatMap((fd) => identifyFile(fd) ?? [])
  const exposed = listInheritable().filter((fd) => files.includes(identifyFile(fd) ?? ''))
  for (const fd of exposed) {
    try {
      if (descriptors.includes(fd)) closed.set(fd, readPastLimit(fd))
    } catch (error) {
      closed.set(fd, error as Error)
    }
    closeSync(fd)
  }
}

/** Lists the descriptors above 2 that each child process would inherit, on Linux. */
export const listInheritable = (): readonly number[] =>
  readdirSync('/proc/self/fd')
    .map(Number)
    .filter((fd) => fd > 2 && identifyFile(fd) !== undefined && isInheritable(fd))

/** Reads the bytes of a text from a file descriptor. @throws when it is not open for reading */
export function readDescriptor(fd: number): Buffer {
  const bytes = closed.get(fd) ?? readPastLimit(fd)
  if (bytes instanceof Error) throw bytes
  return bytes
}

function identifyFile(fd: number): string | undefined {
  const stat = statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false })
  return stat && `${stat.dev}:${stat.ino}`
}

function isInheritable(fd: number): boolean {
  const [, flags = ''] =
    /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8')) ?? []
  return (Number.parseInt(flags, 8) & O_CLOEXEC) === 0
}
