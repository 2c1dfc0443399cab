import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { resolveImages } from '../../sandbox/images/images.ts'
import { inspectScript } from './inspect.ts'

async function inspect(text: string) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'k6-'))
  writeFileSync(join(folder.path, 'shop.ts'), text)
  const engine = await connectEngine()
  const { k6 } = await resolveImages(engine, ['k6'])
  return await inspectScript(engine, k6, join(folder.path, 'shop.ts'))
}

const script = (options: string) => `export const options = { ${options} }\nexport default () => {}`

test.for([
  ['a syntax error', '\nconst = 1', 'shop.ts: Line 2'],
  ['a missing import', `import './none.ts'`, 'none.ts'],
  ['a remote import', `import 'https://jslib.invalid/a.js'`, 'jslib.invalid'],
  ['a missing file', `open('./none.csv')`, 'none.csv'],
  ['no function', `export const options = { duration: '1m' }`, "'default' not found"],
  ['a wrong threshold', script(`duration: '1m', thresholds: { chekcs: ['rate>0'] }`), 'chekcs'],
  ['a misspelled option', script(`duration: '1m', threshold: {}`), 'no option "threshold"'],
  ['iterations', script(`duration: '1m', iterations: 9`), 'would end too early'],
  ['no options', script(''), 'would end too early'],
] as const)('a script with %s is refused', async ([, text, message]) => {
  await expect(inspect(text)).rejects.toThrow(message)
})

test('a script may log, and read its variables, while it is compiled', async () => {
  const text = `console.log(__ENV.VAULT_ADDR.length, __ENV.VAULT_TOKEN.length)
  ${script(`duration: '1m'`)}`
  expect(await inspect(text)).toMatchObject({ scenarios: { default: { duration: '1m0s' } } })
})
