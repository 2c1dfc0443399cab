/** Runs before the build, whose imports would fail without naming the way out. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './paths.ts'

if (!existsSync(join(ROOT, 'node_modules/rolldown'))) {
  // For a global installation, npm gives the clone none of its packages.
  process.stderr.write(`vault-drill cannot be built without its development packages.
In a checkout, run "npm ci --ignore-scripts" first.
npm cannot install it globally from a Git URL: run "npm pack URL", and install that file.
`)
  process.exitCode = 1
}
