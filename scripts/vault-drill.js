#!/usr/bin/env node
// The installed command. It is not built, so it also exists where npm has skipped the build.
import { existsSync } from 'node:fs'

const cli = new URL('../dist/harness/cli.js', import.meta.url)
if (existsSync(cli)) await import(cli.href)
else {
  process.stderr.write(
    'vault-drill is not built, because npm ran no scripts. From a Git URL, install it with --ignore-scripts=false. Or install the packed file, which needs no scripts\n',
  )
  process.exitCode = 10
}
