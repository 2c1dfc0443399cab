import { basename, dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { composeFolder } from '../../harness/lib/packages/recipe.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { runShell } from '../support/run-shell.ts'
import { installWheels } from './install.ts'
import { listSources } from './sources.ts'

test('gofmt and go vet accept each new Go file', async () => {
  const results = []
  for (const path of listSources('go')) {
    const go = join(await installWheels(join(composeFolder, 'go/requirements.txt')), 'go/bin')
    const env = { PATH: `${go}:${process.env.PATH}`, GOTOOLCHAIN: 'local', CGO_ENABLED: '0' }
    const script = `gofmt -d ${shellQuote(basename(path))} && go vet .`
    results.push({ path, ...(await runShell(script, join(CHECKOUT, dirname(path)), { env })) })
  }
  expect(results.filter(({ status }) => status !== 0)).toEqual([])
})
