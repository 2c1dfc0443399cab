import { globSync, readFileSync, statSync } from 'node:fs'
import { homedir, hostname } from 'node:os'
import { join } from 'node:path'
import { CHECKOUT } from '../support/checkout.ts'

/** A signed record cannot be edited, so it must not name this machine in the first place. */
export function refuseLocalNames(folder: string): void {
  for (const file of globSync('**/*.*', { cwd: folder })) {
    if (!statSync(join(folder, file)).isFile()) continue
    const text = readFileSync(join(folder, file), 'utf8')
    const name = [CHECKOUT, `${homedir()}/`, `@${hostname()}`].find((each) => text.includes(each))
    if (name) throw new Error(`${file} contains ${name}. Make the run in a folder below /tmp`)
  }
}
