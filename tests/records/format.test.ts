import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { KINDS } from '../../harness/cli/kinds.ts'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import { verifyRun } from '../../harness/evidence/verify.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { FORMAT } from '../../harness/verdict/record/format.ts'
import { AnyPlan } from '../../harness/verdict/record/plan.ts'
import { CommonEvent, HostSample, Operation } from '../../harness/verdict/record/record.ts'
import { RunFile } from '../../harness/verdict/record/run-file.ts'
import { StoredVerdict } from '../../harness/verdict/record/verdict.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'
import { restoreEmbeddedFiles } from './embedded-files.ts'

const SIGNED = join(CHECKOUT, 'fixtures/signed')
const ARCHIVES = globSync('*/*.tar.gz', { cwd: SIGNED })

test('each kind of run has a signed record (tests/records/keep-signed.ts adds one)', () => {
  const kept = new Set(ARCHIVES.map((path) => basename(path, '.tar.gz')))
  expect(kept).toEqual(new Set(KINDS.map(({ name }) => name)))
})

// Never replace the file of a published version. What breaks it also breaks the evidence of users.
test.for(ARCHIVES)('the signed record %s is still valid', (path) =>
  inNewFolder(async (folder) => {
    await shell(`tar -xzf ${shellQuote(join(SIGNED, path))}`, folder)
    restoreEmbeddedFiles(folder)
    const signers = join(SIGNED, 'allowed_signers')
    const { run, isSigned } = await verifyRun(folder, KINDS, { signers })
    const kinds = run.scenarios.map(({ kind }) => kind.name)
    expect([isSigned, run.problems, kinds]).toEqual([true, [], [basename(path, '.tar.gz')]])
  }),
)

const SOURCES = globSync(join(CHECKOUT, 'harness/verdict/record/*.ts')).map((path) =>
  readFileSync(path, 'utf8'),
)

/** Returns the comment before the line that begins with `start`, in the definition of a schema. */
function findComment(schema: string, start: string): string {
  const source = SOURCES.map((text) => text.split(`const ${schema} = `)[1]).find(Boolean) ?? ''
  const pattern = new RegExp(String.raw`/\*\*((?:(?!\*/).)*)\*/\n  ${RegExp.escape(start)}`, 's')
  const [, comment = ''] = pattern.exec(source.split('\n\n')[0] ?? '') ?? []
  return comment.replaceAll(/\s*\n\s*\*?\s*/g, ' ').trim()
}

function describeFile(file: string, name: string, schema: z.ZodType): string {
  const { properties = {}, required } = z.toJSONSchema(schema, { unrepresentable: 'any' })
  const rows = Object.entries(properties).map(([key, shape]) => {
    const { type = 'text', enum: choices } = shape as z.core.JSONSchema.JSONSchema
    const meaning =
      findComment(name, `${key}:`) ||
      (name === 'RunFile' ? findComment('RunHeader', `${key}:`) : '')
    return `| \`${key}\` | ${choices?.join(', ') ?? type}${required?.includes(key) ? '' : ', optional'} | ${meaning} |`
  })
  return [`## ${file}\n`, '| Field | Type | Meaning |', '|---|---|---|', ...rows].join('\n')
}

test('docs/reference/record.md is up to date (vitest --update writes it)', async () => {
  const all = [...CommonEvent.options, ...KINDS.flatMap(({ events }) => events?.schemas ?? [])]
  const events = [...new Set(all)].map(({ shape: { type, at: _, ...fields } }) => {
    const meaning = findComment('CommonEvent', `event('${type.value}'`)
    return `| \`${type.value}\` | ${Object.keys(fields).join(', ')} | ${meaning} |`
  })
  const page = `# The record

<!-- Generated from the schemas in harness/verdict/record. -->

The record is the folder that each run creates in \`reports/\`. Use this page to read a record with your own tools.

The folder contains \`run.json\` and the reports. Each scenario has a subfolder with the other files of this page, its \`logs/\`, and the samples of k6. Times are milliseconds since the start of the scenario.

In Kubernetes, a server writes its audit log to standard output. When the run ends, vault-drill searches the whole logs for secrets, and then removes the audit entries that no check reads. The responses to writes and snapshots and the errors remain, except those of the drill's clients. A log that contains a secret stays whole.

This page describes format ${FORMAT}. Later versions of vault-drill may add fields and events, and read [each earlier format](evidence.md#runs-of-earlier-versions).

${describeFile('run.json', 'RunFile', RunFile)}

${describeFile('plan.json', 'AnyPlan', AnyPlan)}

${describeFile('verdict.json', 'StoredVerdict', StoredVerdict)}

${describeFile('history.jsonl', 'Operation', Operation)}

${describeFile('host.jsonl', 'HostSample', HostSample)}

## events.jsonl

Each line has a \`type\`, its time in \`at\`, and these fields.

| Type | Fields | Meaning |
|---|---|---|
${events.join('\n')}
`
  await expect(page).toMatchFileSnapshot('../../docs/reference/record.md')
})
