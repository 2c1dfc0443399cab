/** Before each test file that runs vault-drill: waits until `package.ts` has installed it. */

import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { minutes } from '../../harness/lib/time.ts'
import { NotYet, until } from '../../harness/lib/until.ts'
import type { Ended } from './run-shell.ts'

const file = join(dirname(process.env.PACKED as string), 'ended.json')

function readEnd(): Ended {
  if (!existsSync(file)) throw new NotYet('npm is still running')
  return JSON.parse(readFileSync(file, 'utf8'))
}

const wait = { withinMs: minutes(30), everyMs: 250 }
const { status, printed } = await until('the package is installed', readEnd, wait)
if (status !== 0) throw new Error(`npm could not pack and install the checkout:\n${printed}`)
