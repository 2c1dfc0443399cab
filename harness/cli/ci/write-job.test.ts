import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CHECKOUT } from '../../../tests/support/checkout.ts'
import { loadProject } from '../../project/project.ts'
import { CI_FILES, writeCiJob } from './write-job.ts'

const INSTALL = '      - name: Install vault-drill\n'
const PACK = `      - name: Pack the checkout
        run: npm ci --ignore-scripts && npm pack
`

test('our nightly workflow is that of init --ci, and each of its jobs first packs the checkout', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'job-'))
  const before = process.cwd()
  onTestFinished(() => {
    process.chdir(before)
    rmSync(folder, { recursive: true })
  })
  process.chdir(CHECKOUT)
  // The project's files are in the checkout, and the job is written elsewhere.
  const project = { ...loadProject('.'), requiredPaths: [] }
  process.chdir(folder)
  writeCiJob('github', project)
  const job = readFileSync(CI_FILES.github, 'utf8')
  await expect(job.replaceAll(INSTALL, PACK + INSTALL)).toMatchFileSnapshot(
    join(CHECKOUT, CI_FILES.github),
  )
})
