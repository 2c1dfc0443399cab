import { expect, test } from 'vitest'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'
import { listSources } from './sources.ts'

test('shellcheck', async () => {
  const scripts = listSources('shell')
  expect(scripts).toEqual(expect.arrayContaining(['drill', '.ci/run', 'runbook/start.sh']))
  await shell(`shellcheck ${scripts.map(shellQuote).join(' ')}`, CHECKOUT)
})
