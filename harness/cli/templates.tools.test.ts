import { execFileSync } from 'node:child_process'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { formatProjectFile } from '../project/init.ts'
import { renderRunbook } from '../runbook/built-in.ts'
import { readPage } from '../runbook/page.ts'
import { DEFAULT_NAMES } from '../spec/site-names.ts'
import { fillCiJob } from './ci/write-job.ts'

/** Each generated file gets awkward names, and Bash or a YAML parser must read the same names back. */

const { FUZZ_RUNS } = process.env
const SEARCH = FUZZ_RUNS ? { numRuns: Number(FUZZ_RUNS) } : { numRuns: 20, seed: 1 }

const PIECES = [...`'"\\$\`#:*~!&;|<({}[ \n\tü😀`, ': ', ' #', '$(echo x)', '${{', '}}', '{% a %}']
/** Random names are long, because each character can break a file on its own. */
const name = fc
  .array(fc.constantFrom(...PIECES, 'a', '-'), { minLength: 1, maxLength: 30, size: 'max' })
  .map((pieces) => pieces.join(''))

const bash = (script: string, ...options: string[]): string =>
  execFileSync('bash', options, {
    input: script,
    encoding: 'utf8',
    env: { PATH: process.env.PATH },
  })

test.for(['systemd', 'kubernetes'] as const)('the runbook for %s', (platform) => {
  const property = fc.property(name, (text) => {
    const paths = { data: text, config: text, ca: text, cert: text, key: text, audit: text }
    const names = {
      ...DEFAULT_NAMES,
      ...{ backupPrefix: text, terraformAddress: text, kmsAlias: text, unit: text, user: text },
      ...{ bucket: text, backupKey: text, region: text, balancerHost: text, database: true },
      paths: { ...paths, program: text },
    }
    const files = renderRunbook({ platform, names })
    const settings = `backup_prefix terraform_address seal_key unit service_user primary_bucket
      backup_key primary_region primary_lb data server_config ca_file cert_file key_file audit_log`
    const variables = settings.split(/\s+/).map((each) => `"$${each}"`)
    const read = bash(`${files.get('settings.sh')}printf '%s\\0' ${variables.join(' ')}`)
    expect(read).toBe(`${text}\0`.repeat(variables.length))
    const blocks = [...files].flatMap(([file, content]) =>
      file.endsWith('.md')
        ? readPage(content).flatMap(({ info, lines }) => (info === 'sh' ? lines : []))
        : [],
    )
    bash([files.get('start.sh'), ...blocks].join('\n'), '-n')
  })
  return fc.assert(property, SEARCH)
})

/** Lists the texts of a YAML value. */
const listTexts = (value: unknown): string[] =>
  typeof value === 'object' ? Object.values(value ?? {}).flatMap(listTexts) : [String(value)]

/** Evaluates GitHub's expressions as on a Sunday. */
const expandExpressions = (text: string): string =>
  text.replaceAll(
    /\$\{\{ (?:[^{}]*? && )?'((?:[^']|'')*)'(?: \|\| '')? \}\}|\$\{\{.*?\}\}/g,
    (_, literal = '1') => literal.replaceAll("''", "'"),
  )

test.for([
  ['github', 1],
  ['github', 2],
  ['gitlab', 1],
  ['gitlab', 2],
] as const)('the job for %s with %i shards', ([system, shards]) => {
  const property = fc.property(name, name, name, (folder, nightly, weekly) => {
    const jobs = ['docker', 'kubernetes'].map((target) => {
      return { target, nightly: [nightly], weekly: [weekly] }
    })
    const file = parse(fillCiJob(system, { folder: `${folder}/`, jobs, shards }))
    const packed =
      system === 'github'
        ? expandExpressions(file.env.PACKAGE)
        : file['.vault-drill'].variables.PACKAGE.replaceAll('$$', '$')
    expect(packed.replace(/[^/]+$/, '')).toBe(`./${folder}/`)
    const commands = listTexts(file)
      .flatMap((text) => expandExpressions(text).split('\n'))
      .filter((line) => /WEEKLY=|vault-drill (run|evidence report) /.test(line))
    const stubs = `vault-drill() { printf '%s\\0' "$@"; }; env() { shift 2; "$@"; }; date() { echo 7; }`
    const words = bash([stubs, ...commands].join('\n'))
    for (const target of ['docker', 'kubernetes'])
      expect(words).toContain(`\0${nightly}\0${weekly}\0--on\0${target}\0--project\0./${folder}/\0`)
    expect(words).toContain(`\0report\0--project\0./${folder}/\0`)
  })
  return fc.assert(property, SEARCH)
})

test('the project file', () => {
  const property = fc.property(name, (text) => {
    const file = parse(formatProjectFile({ 'backups.location': text, 'server.config': text }))
    expect([file.backups.location, file.server.config]).toEqual([text, text])
  })
  return fc.assert(property, SEARCH)
})
