/** Downloads the runs that a scheduled job elsewhere has copied to a bucket or a folder. */

import { existsSync, mkdirSync, mkdtempDisposableSync, renameSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import { listAllFiles } from '../../backup/locations/locations.ts'
import { findLeaks } from '../../evidence/sign.ts'
import { Texts } from '../../lib/schemas.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { detectStore } from '../../project/location.ts'
import { PathBelow, parseJson, readText } from '../../verdict/record/files.ts'
import { isSigned } from '../../verdict/record/signature.ts'
import type { Counts } from './collect-runs.ts'

/** The day and the name of a run's folder, and a path inside it. */
const IN_RUN = /(?:^|\/)((\d{8})T\d{6}Z-[\w.+-]+)\/(.+)$/

/**
 * Copies each run since a day into `out`, unless it is there with its signature. The audit report
 * verifies the runs.
 * @throws {WrongInput} if the location cannot be read, has no run at all, or has a run with a secret
 */
export async function collectRecords(place: string, since: string, out: string): Promise<Counts> {
  const store = detectStore(place)
  if (store === undefined || (store === 'folder' && !existsSync(place)))
    throw new WrongInput(
      'expected github:OWNER/REPOSITORY, gitlab:GROUP/PROJECT, or a bucket or folder with runs',
    )
  const files = (await listAllFiles(place)).flatMap((file) => {
    const [, run = '', day = '', path = ''] = IN_RUN.exec(file.name) ?? []
    return run && PathBelow.safeParse(path).success ? { file, run, day, path } : []
  })
  if (files.length === 0)
    throw new WrongInput(
      `${place} has no run. Copy the folder "reports" of your scheduled test there`,
    )
  const recent = files.filter(({ day }) => day >= since.replaceAll('-', ''))
  const runs = Map.groupBy(recent, ({ run }) => run)
  const wanted = [...runs].filter(([run]) => !isSigned(join(out, run)))
  mkdirSync(out, { recursive: true })
  for (const [run, own] of wanted) {
    using draft = mkdtempDisposableSync(join(out, '.download-'))
    for (const { file, path } of own) {
      mkdirSync(dirname(join(draft.path, run, path)), { recursive: true })
      await writeFile(join(draft.path, run, path), await file.open())
    }
    const [leak] = await findUnsignedLeaks(join(draft.path, run))
    if (leak !== undefined)
      throw new WrongInput(
        `the run ${run} cannot be collected: ${leak}. Revoke the secret, and remove the run from ${place} and from where it is copied`,
      )
    // An earlier copy may be of a test that had not ended.
    rmSync(join(out, run), { recursive: true, force: true })
    renameSync(join(draft.path, run), join(out, run))
  }
  return { downloaded: wanted.length, present: runs.size - wanted.length, missing: 0 }
}

/** `evidence sign` has checked a signed run. A test that was killed may have no readable `run.json`. */
async function findUnsignedLeaks(folder: string): Promise<readonly string[]> {
  if (isSigned(folder)) return []
  const path = join(folder, 'run.json')
  const stored = existsSync(path) ? parseJson(readText(path)) : undefined
  const file = z.object({ leaks: Texts.optional() }).safeParse(stored).data ?? {}
  return findLeaks({ folder, file })
}
