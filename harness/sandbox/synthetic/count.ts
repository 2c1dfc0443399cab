import { createReadStream } from 'node:fs'
import { readSnapshot, type Snapshot } from '../../cluster/snapshot/snapshot.ts'
import { inNewFolder, unpack } from '../../cluster/snapshot/unpack.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Project } from '../../project/project.ts'
import { type Amounts, syntheticData } from '../../verdict/record/amounts.ts'

/**
 * The amounts of `data` in the project file. Those that it states replace those of its snapshot.
 * `undefined`: it has none.
 * @throws {WrongInput} with file and line, if `data.like` is no valid snapshot
 */
export async function amountsOf({ data, placeOf }: Project): Promise<Amounts | undefined> {
  const { like, ...stated } = data ?? {}
  const snapshot = like === undefined ? undefined : await readOne(like)
  if (typeof snapshot === 'string') {
    throw new WrongInput(
      `${placeOf(['data', 'like'])}: ${like} is ${snapshot}. Name a Raft snapshot, or state the amounts`,
    )
  }
  const amounts = syntheticData({ ...snapshot?.amounts, ...stated })
  return amounts.bytes > 0 ? amounts : undefined
}

/** The first snapshot in a file, or what the file is instead. */
const readOne = (path: string): Promise<Snapshot | string> =>
  inNewFolder(async (folder) => {
    let problem = 'an empty archive'
    for await (const { content, is } of unpack(path, createReadStream(path), folder)) {
      if (content === undefined) problem = is
      else return readSnapshot(content).then((snapshot) => snapshot.problem ?? snapshot)
    }
    return problem
  })
