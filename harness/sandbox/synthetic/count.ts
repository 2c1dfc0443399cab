import { createReadStream } from 'node:fs'
import { readSnapshot, type Snapshot } from '../../cluster/snapshot/snapshot.ts'
import { inNewFolder, unpack } from '../../cluster/snapshot/unpack.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Project } from '../../project/project.ts'
import { type Amounts, syntheticData } from '../../verdict/record/amounts.ts'

/**
 * Returns the amounts of synthetic data that the project file asks for, if any. Explicit amounts
 * override the amounts counted in the snapshot `data.like`.
 * @throws {WrongInput} with file and line, if `data.like` is not a valid snapshot
 */
export async function resolveAmounts({ data, citeKey }: Project): Promise<Amounts | undefined> {
  const { like, ...stated } = data ?? {}
  const snapshot = like === undefined ? undefined : await readFirstSnapshot(like)
  if (typeof snapshot === 'string') {
    throw new WrongInput(
      `${citeKey(['data', 'like'])}: ${like} is ${snapshot}. Name a Raft snapshot, or state the amounts`,
    )
  }
  const amounts = syntheticData({ ...snapshot?.amounts, ...stated })
  return amounts.bytes > 0 ? amounts : undefined
}

/** Returns the first snapshot in a file, or a description of the file if it has no valid one. */
const readFirstSnapshot = (path: string): Promise<Snapshot | string> =>
  inNewFolder(async (folder) => {
    let problem = 'an empty archive'
    for await (const { content, is } of unpack(path, createReadStream(path), folder)) {
      if (content === undefined) problem = is
      else return readSnapshot(content).then((snapshot) => snapshot.problem ?? snapshot)
    }
    return problem
  })
