import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Liquid } from 'liquidjs'
import { runGit } from '../../lib/code-version.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Project } from '../../project/project.ts'
import { readPackageVersion } from '../package-version.ts'

export const CI_FILES = {
  github: '.github/workflows/vault-drill.yml',
  gitlab: '.gitlab/vault-drill.yml',
}
export type CiSystem = keyof typeof CI_FILES

const LAST_STEPS: Readonly<Record<CiSystem, string>> = {
  github: 'In the settings of Actions, raise the retention of artifacts to 400 days.',
  gitlab: `Include ${CI_FILES.gitlab} in .gitlab-ci.yml, and add a pipeline schedule.`,
}

/** Writes the nightly job of a CI system. Returns what the user still has to do. */
export function writeCiJob(system: CiSystem, project: Project, shards = 1): string {
  const packed = `vault-drill-${readPackageVersion()}.tgz`
  const target = project.targets.kubernetes.values ? 'kubernetes' : 'docker'
  // CI starts at the root of the repository, and finds its files only there.
  const folder = runGit('.', 'rev-parse', '--show-prefix')
  const path = join(runGit('.', 'rev-parse', '--show-cdup') ?? '', CI_FILES[system])
  if (existsSync(path)) throw new WrongInput(`${path} exists already. Edit it, or move it away`)
  // GitHub's expressions use Liquid's usual delimiters.
  const liquid = new Liquid({ outputDelimiterLeft: '<%=', outputDelimiterRight: '%>' })
  const template = readFileSync(join(import.meta.dirname, `${system}.liquid`), 'utf8')
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, liquid.parseAndRenderSync(template, { packed, target, folder, shards }))
  return `Wrote ${path}. To finish:
  1. Commit ${packed} beside ${project.file}, or set PACKAGE in the job to its URL.
  2. Create a key: ssh-keygen -t ed25519 -N '' -f ~/drill-key
  3. Store the private key as the CI secret DRILL_SIGNING_KEY, and set SIGNER in the job.
  4. ${LAST_STEPS[system]}`
}
