import { hash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { runProgram } from '../../harness/lib/command.ts'
import { TOOLS } from '../../harness/lib/packages/host-programs.ts'
import { ensureTool } from '../../harness/lib/packages/packages.ts'
import { minutes } from '../../harness/lib/time.ts'

/** Installs the wheels of a requirements file once for this host's Python. @returns their folder */
export async function installWheels(requirements: string): Promise<string> {
  const options = { env: { PIP_ROOT_USER_ACTION: 'ignore' }, withinMs: minutes(5) }
  const inputs = (await runProgram('python3', ['-VV'], options)) + readFileSync(requirements)
  const folder = join(TOOLS, `wheels-${hash('sha256', inputs).slice(0, 12)}`)
  if (existsSync(folder)) return folder
  await ensureTool('python3', ['-m', 'pip', '--version'], ['python3-pip'])
  mkdirSync(TOOLS, { recursive: true })
  const partial = mkdtempSync(`${folder}-`)
  const pinned = ['--require-hashes', '--only-binary=:all:', '--requirement', requirements]
  await runProgram('python3', ['-m', 'pip', 'install', '--target', partial, ...pinned], options)
  renameSync(partial, folder)
  return folder
}
