import { chooseBackup } from '../../harness/backup/choose-backup.ts'
import { newFolder } from './new-folder.ts'

/** Returns the backup that is chosen in a folder, and the skipped files, with relative paths. */
export async function findIn(place: string) {
  const { name, snapshot, skipped } = await chooseBackup(place, newFolder())
  const below = (path: string) => path.replace(`${place}/`, '')
  return {
    name: below(name),
    problem: snapshot.problem,
    skipped: skipped.map(({ name, is }) => `${below(name)}: ${is}`).sort(),
  }
}
