import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { CHECKOUT } from './checkout.ts'
import { shell } from './run-shell.ts'

/** Packs the checkout, and installs the packed file in an empty folder. @throws if npm fails */
export async function installPackage(folder: string): Promise<void> {
  await shell(`npm pack --loglevel error --pack-destination ${shellQuote(folder)}`, CHECKOUT)
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  // Nothing is downloaded, so users get the tested versions. They may have no compiler.
  await shell(
    'CC=false CXX=false npm install --offline --cache ./empty ./vault-drill-*.tgz',
    folder,
  )
}
