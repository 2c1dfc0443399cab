import { execFileSync } from 'node:child_process'
import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { CHECKOUT } from '../../tests/support/checkout.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { type Settings, writeProject } from '../../tests/support/write-quarter.ts'
import { askForKeys } from '../backup/keys.ts'
import { readCompose } from '../drill/applications/compose.ts'
import { listScriptInputs } from '../drill/load/script-files.ts'
import { resolveSystem } from '../drill/plan/system.ts'
import { readActionFile } from '../evidence/action-file.ts'
import { readReviewText } from '../evidence/review.ts'
import { parseReview } from '../evidence/review-form.ts'
import { formatBytes } from '../lib/bytes.ts'
import { INPUT_LIMITS } from '../lib/input-limits.ts'
import { memoize } from '../lib/memoize.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { readRequirements } from '../project/requirements.ts'
import { readMarkdown } from '../runbook/procedure.ts'
import { checkSigner, requireSigners, signatureFile } from '../verdict/record/signature.ts'

/**
 * Each kind of file, in each form in which people save it. A variant gives the result of the plain
 * file, or a refusal with the file, the line and the cause.
 */

const utf16 = (text: string) => Buffer.from(text, 'utf16le')

/** Who reads the file in production. */
type Reader = 'only we' | 'the server' | 'Bash' | 'Node or k6'

type Variant = readonly [
  name: string,
  save: (text: string) => string | Buffer,
  refusals: Partial<Record<Reader, RegExp>>,
]

const byHosts = (cause: RegExp) => ({ 'the server': cause, Bash: cause })
const byOthers = (cause: RegExp) => ({ ...byHosts(cause), 'Node or k6': cause })
const byParsers = (cause: RegExp) => ({
  'only we': cause,
  'the server': cause,
  'Node or k6': cause,
})

const VARIANTS: readonly Variant[] = [
  ['a byte order mark', (text) => `\uFEFF${text}`, byHosts(/\b1: .*byte order mark/)],
  ['UTF-16', (text) => utf16(`\uFEFF${text.replaceAll('\n', '\r\n')}`), byOthers(/\b1: .*UTF-16/)],
  ['big-endian UTF-16', (text) => utf16(`\uFEFF${text}`).swap16(), byOthers(/\b1: .*UTF-16/)],
  ['CRLF', (text) => text.replaceAll('\n', '\r\n'), { Bash: /:1: .*CRLF/ }],
  [
    'CRLF from line 3 on',
    (text) => text.replaceAll(/(?<=\n.*\n.*)\n/g, '\r\n'),
    { Bash: /:3: .*CRLF/ },
  ],
  ['CR alone', (text) => text.replaceAll('\n', '\r'), byHosts(/\b1: .*CR/)],
  ['no final line break', (text) => text.trimEnd(), {}],
  ['Windows-1252', (text) => Buffer.from(text, 'latin1'), byParsers(/\b2: .*not valid UTF-8/)],
  ['UTF-16 without its mark', utf16, { ...byParsers(/\b1: .*UTF-16/), Bash: /:1: .*UTF-16/ }],
]

type Kind = {
  readonly file: string
  readonly reader: Reader
  /** Line 2 has a character that is not ASCII. */
  readonly text: string
  /** The entries of the project file that name the file. */
  readonly project?: Settings
  /** Returns a result that depends on the file. It runs in the project's folder. */
  readonly read: () => Promise<string> | string
  readonly shows: string
  /** The size limit, if it is not that of each text file. */
  readonly limit?: string
}

async function call(line: string): Promise<string> {
  const { status, stdout, stderr } = await callDrill(line.split(' '))
  if (status === 64) throw new WrongInput(stderr)
  return stdout + stderr
}

const dryRun = (args: string) => () => call(`run --dry-run --verbose ${args}`)
const HEAD = '# Vault\n# Jürgen\n'
const SHARE = 'Ab+/'.repeat(11)
const [PUBLIC_KEY, SIGNATURE] = signEmptyText()

function signEmptyText(): readonly [publicKey: string, signature: Buffer] {
  using stack = new DisposableStack()
  const key = join(mkdtempSync(join(tmpdir(), 'variants-')), 'key')
  stack.defer(() => rmSync(dirname(key), { recursive: true }))
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  const args = ['-q', '-Y', 'sign', '-f', key, '-n', 'vault-drill-operator']
  return [readFileSync(`${key}.pub`, 'utf8'), execFileSync('ssh-keygen', args, { input: '' })]
}

const withProcedure = (entry: object) => ({ runbook: { procedures: { 'start-nodes': entry } } })

const KINDS: Readonly<Record<string, Kind>> = {
  'a project file': {
    file: 'vault-drill.yaml',
    reader: 'only we',
    text: `${HEAD}objectives:\n  rto: 17min\n  rpo: 1h\nbackups:\n  every: 10min\n`,
    read: dryRun('full-restore'),
    shows: '17 min',
  },
  requirements: {
    file: 'plan.yaml',
    reader: 'only we',
    text: `${HEAD}- title: Für alle\n  source: DR 4\n  scenarios: [leader-crash]\n`,
    project: { requirements: 'plan.yaml' },
    read: () => JSON.stringify(readRequirements(loadProject('.'))),
    shows: 'Für alle',
  },
  'a page': {
    file: 'start.md',
    reader: 'only we',
    text: '# Start\nCall Jürgen, 7 min.\n\n```sh\nssh vault-1 \\\n  sudo systemctl start vault\n```\n',
    read: () => call('runbook import start.md --as start-nodes'),
    shows: 'Call Jürgen, 7 min',
  },
  'a Job': {
    file: 'job.yaml',
    reader: 'only we',
    text: 'kind: Job\n# Jürgen\napiVersion: batch/v1\nmetadata: { name: save }\nspec:\n  suspend: true\n',
    read: () => call('runbook import job.yaml --as backup --on kubernetes'),
    shows: 'the Job save is suspended',
  },
  'a playbook': {
    file: 'start.yml',
    reader: 'only we',
    text: `${HEAD}- hosts: all\n  tasks: []\n`,
    read: () => call('runbook import start.yml --as start-nodes'),
    shows: 'ansible-playbook',
  },
  'Helm values': {
    file: 'values.yaml',
    reader: 'only we',
    text: `${HEAD}server:\n  ha:\n    enabled: true\n    replicas: 5\n    raft:\n      enabled: true\n`,
    project: { targets: { kubernetes: { values: 'values.yaml' } } },
    // A dry run would start Helm and a server, if this host has Docker.
    read: () => JSON.stringify(resolveSystem(loadProject('.'), { on: 'kubernetes' }).cluster),
    shows: '"nodes":5',
  },
  'alert rules': {
    file: 'alerts.yml',
    reader: 'only we',
    text: `${HEAD}groups:\n- name: vault\n  rules:\n  - alert: Sealed\n    expr: vault_core_unsealed == 0\n`,
    project: { alerts: { rules: 'alerts.yml' } },
    read: () => JSON.stringify(resolveSystem(loadProject('.')).cluster.alerts),
    shows: 'Sealed',
  },
  'a Compose file': {
    file: 'compose.yaml',
    reader: 'only we',
    text: `${HEAD}services:\n  shop:\n    image: shop:7\n    healthcheck: { test: curl localhost }\n`,
    read: () => JSON.stringify(readCompose({ name: 'shop', compose: 'compose.yaml' }, {})),
    shows: 'shop:7',
  },
  'key shares': {
    file: 'keys.txt',
    reader: 'only we',
    text: `${HEAD}Unseal Key 1: ${SHARE}\n`,
    async read() {
      const sharesFd = openSync('keys.txt', 'r')
      onTestFinished(() => closeSync(sharesFd))
      const seal = { type: 'shamir', threshold: 1, shares: 1, keyIds: [] }
      const { shares } = await askForKeys(seal, { sharesFd }, false, new AbortController().signal)
      return shares.map((share) => share.reveal()).join()
    },
    shows: SHARE,
  },
  'allowed signers': {
    file: 'allowed_signers',
    reader: 'only we',
    text: `ada@example.com ${PUBLIC_KEY}# Jürgen\n`,
    read() {
      writeFileSync('SHA256SUMS', '')
      writeFileSync(signatureFile('operator'), SIGNATURE)
      return (
        checkSigner('.', 'operator', 'ada@example.com', requireSigners('allowed_signers')) ??
        'verified'
      )
    },
    shows: 'verified',
  },
  'a review': {
    file: 'review.md',
    reader: 'only we',
    text: '# Review\n- Operator: Jürgen <j@example.com>\n\n| Finding | Corrective\u00A0action | Owner | Due date |\n|-|-|-|-|\n| No page | Für alle | Ada | done |\n',
    read() {
      const { text, wrongEncoding } = readReviewText({ folder: '.' })
      if (wrongEncoding) throw new WrongInput(wrongEncoding)
      const { mistakes, ...review } = parseReview(text)
      expect(mistakes).toEqual([])
      return JSON.stringify(review)
    },
    shows: '"action":"Für alle","owner":"Ada","due":"done"',
    limit: '1 MB',
  },
  'corrective actions': {
    file: 'corrective-actions.yaml',
    reader: 'only we',
    text: `${HEAD}- runs: [20270105T031700Z-nightly]\n  cause: Für alle\n  owner: Ada\n  due: 2027-02-01\n`,
    read: () => JSON.stringify(readActionFile('corrective-actions.yaml')),
    shows: '"cause":"Für alle","action":"","owner":"Ada","due":"2027-02-01"',
  },
  'a scenario': {
    file: 'own.scenario.ts',
    reader: 'Node or k6',
    text: "import { runbook, scenario } from 'vault-drill'\n// Jürgen\nexport default scenario('Für alle', {\n  steps: [runbook('backup')],\n})\n",
    read: dryRun('./own.scenario.ts'),
    shows: 'Für alle',
  },
  'a k6 script': {
    file: 'shop.js',
    reader: 'Node or k6',
    text: "import http from 'k6/http'\n// Jürgen\nimport { buy } from './für-alle.js'\nexport default () => buy(http)\n",
    project: { files: { 'für-alle.js': '' } },
    read: () => listScriptInputs('shop.js').join(),
    shows: 'shop.js,für-alle.js',
  },
  'a server configuration': {
    file: 'vault.hcl',
    reader: 'the server',
    text: `${HEAD}storage "raft" {\n  path = "/srv/v\\u0061ult"\n}\nlistener "tcp" {\n  address = "0.0.0.0:8200"\n  tls_disable = true\n}\napi_addr = "http://vault-1:8200"\ncluster_addr = "https://vault-1:8201"\ndisable_mlock = true\n`,
    project: { server: { config: 'vault.hcl' } },
    // A dry run would start a server, if this host has Docker.
    read: () => JSON.stringify(resolveSystem(loadProject('.')).cluster),
    shows: '/srv/vault',
  },
  'a policy': {
    file: 'app.hcl',
    reader: 'the server',
    text: `${HEAD}path "secret/*" {\n  capabilities = ["read"]\n}\n`,
    project: { server: { policies: 'app.hcl' } },
    read: () => Object.keys(resolveSystem(loadProject('.')).cluster.policies ?? {}).join(),
    shows: 'app',
  },
  'a script': {
    file: 'start.sh',
    reader: 'Bash',
    text: '#!/bin/bash\n# Jürgen\nssh vault-1 sudo systemctl start vault\n',
    project: withProcedure({ run: './start.sh' }),
    read: dryRun('leader-crash'),
    shows: 'start.sh',
  },
  'a sourced file': {
    file: 'vault.env',
    reader: 'Bash',
    text: 'node=vault-1\n# Jürgen\nexport VAULT_FORMAT=json\n',
    project: withProcedure({ run: '. ./vault.env && ssh vault-1 sudo systemctl start vault' }),
    read: dryRun('leader-crash'),
    shows: 'vault.env',
  },
}

/** Reads one form of the file. Each gets a new project, because Node loads a module only once. */
async function readAs(
  { file, project = {}, read }: Kind,
  content: string | Buffer,
  bytes?: number,
) {
  using undo = new DisposableStack()
  undo.adopt(process.cwd(), process.chdir)
  process.chdir(writeProject(newFolder(), project))
  writeFileSync(file, content, { mode: 0o755 })
  if (bytes !== undefined) truncateSync(file, bytes)
  return (await read()).replaceAll(process.cwd(), '')
}

const readPlain = memoize((kind: Kind) => readAs(kind, kind.text))

async function refusalOf(result: Promise<string>, { file }: Kind): Promise<string> {
  const error = await result.catch((thrown) => thrown)
  expect(error).toBeInstanceOf(WrongInput)
  expect(error.message).toContain(file === 'keys.txt' ? 'file descriptor' : file)
  expect(error.message).not.toContain(SHARE)
  return error.message
}

describe.each(Object.entries(KINDS))('%s', (_, kind) => {
  test.for(VARIANTS)('with %s', async ([, save, refusals]) => {
    const cause = refusals[kind.reader]
    if (cause) return expect(await refusalOf(readAs(kind, save(kind.text)), kind)).toMatch(cause)
    const plain = await readPlain(kind)
    expect(plain).toContain(kind.shows)
    expect(await readAs(kind, save(kind.text))).toBe(plain)
  })
})

const listKinds = (pattern: RegExp) =>
  Object.entries(KINDS).filter(([, { file }]) => pattern.test(file))

test.for(listKinds(/\.(ya?ml|hcl)$/))(
  '%s that is indented with non-breaking spaces',
  async ([, kind]) => {
    const text = kind.text.replaceAll(/^ +/gm, (spaces) => '\u00A0'.repeat(spaces.length))
    const line = text.slice(0, text.indexOf('\u00A0')).split('\n').length
    expect(await refusalOf(readAs(kind, text), kind)).toMatch(
      new RegExp(`\\b${line}: .*non-breaking space \\(U\\+00A0\\)`),
    )
  },
)

test.for(listKinds(/\.(ya?ml|hcl)$/))('%s in a code fence', async ([, kind]) => {
  const text = `\`\`\`\n${kind.text.replace(HEAD, '')}\`\`\`\n`
  expect(await refusalOf(readAs(kind, text), kind)).toMatch(/\b1: .*code fence/)
})

test.for(listKinds(/\.(ya?ml|hcl)$|start\.md/))('%s with a merge conflict', async ([, kind]) => {
  const text = `# Vault\n<<<<<<< HEAD\n${kind.text}=======\n${kind.text}>>>>>>> main\n`
  expect(await refusalOf(readAs(kind, text), kind)).toMatch(/\b2: a merge conflict/)
})

test.for<[kind: string, file: string, edit: [string, string], says: string]>([
  ['a project file', 'vault-drill.yaml', ['17min', '“17min”'], 'a typographic quote (U+201C)'],
  ['a project file', 'vault-drill.yaml', ['every', 'e\u00ADvery'], 'invisible character (U+00AD)'],
  [
    'a project file',
    'vault-drill.yaml',
    ['backups:', 'site: { port: "80" }\nbackups:'],
    'without quotes',
  ],
  ['a project file', 'vault-drill.yml', ['', ''], 'rename it to vault-drill.yaml'],
  ['a page', 'start.docx', ['', ''], 'convert it to Markdown'],
])('%s in %s, with the edit %j, is refused', async ([name, file, edit, says]) => {
  const plain = KINDS[name] as Kind
  const read = () => {
    if (file.endsWith('.yml')) rmSync('vault-drill.yaml')
    return name === 'a page' ? call(`runbook import ${file}`) : plain.read()
  }
  const kind = { ...plain, file, read }
  expect(await refusalOf(readAs(kind, kind.text.replace(...edit)), kind)).toContain(says)
})

test.for(listKinds(/(?<!\.sh|\.env)$/))('%s of 3 GB', async ([, kind]) => {
  expect(await refusalOf(readAs(kind, kind.text, 3e9), kind)).toContain(
    `larger than ${kind.limit ?? '10 MB'}`,
  )
})

test('the images of a page do not count for its limit', async () => {
  const page = KINDS['a page'] as Kind
  const kind = { ...page, read: () => readMarkdown(page.file) }
  const comment = (start: string) => `<!--\n${start}${'A'.repeat(1e6)}\n-->\n${page.text}`
  expect(await readAs(kind, comment('data:image/png;base64,'))).toContain(page.shows)
  expect(await refusalOf(readAs(kind, comment('')), kind)).toContain('larger than 1 MB')
})

const NESTED: Readonly<Record<string, string>> = {
  yaml: `x: ${'['.repeat(5000)}${']'.repeat(5000)}`,
  yml: `${'- '.repeat(5000)}x`,
  hcl: 'a {'.repeat(5000),
  md: `${'> '.repeat(5000)}vault status`,
}

// In a review, such a line is no field and no row.
test.for(listKinds(/\.(ya?ml|hcl)$|start\.md/))('%s with 5,000 levels', async ([, kind]) => {
  const text = NESTED[kind.file.replace(/.*\./, '')] ?? ''
  expect(await refusalOf(readAs(kind, text), kind)).toMatch(/line 1: .*nested more than 64 levels/)
})

test('the reference states each limit', () => {
  const page = readFileSync(join(CHECKOUT, 'docs/reference/files.md'), 'utf8')
  const missing = Object.entries(INPUT_LIMITS).filter(([name, limit]) => {
    const size = limit % 2 ** 20 === 0 ? `${limit / 2 ** 20} MiB` : formatBytes(limit)
    return !page.includes(name.endsWith('Bytes') ? size : limit.toLocaleString('en'))
  })
  expect(missing).toEqual([])
})
