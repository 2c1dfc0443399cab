import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { describe, expect, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { projectWith, sh } from '../../../tests/support/page-project.ts'
import { NO_LINE } from '../../lib/step-title.ts'
import { listQuestions, type Question, saveAnswer } from './questions.ts'

const says = (yaml: string) => `<!-- vault-drill: ${yaml} -->\n`
const ID = sh('id')

test.each<[string, readonly object[]]>([
  [says('{ hosts: vault-2 }') + ID, [{ host: 'vault-2' }]],
  [says('hosts: vault-2') + ID, [{ host: 'vault-2' }]],
  [`<!-- vault-drill hosts: vault-2 -->\n${ID}`, [{ host: 'vault-2' }]],
  [`<!-- vault-drill runs this page -->\n${ID}`, [{ blocks: ['id'] }]],
  [`${says('hosts: down')}On a standby:\n${ID}`, [{ host: 'down' }]],
  [`${sh('ssh vault-1')}${says('hosts: vault-3')}${ID}`, [{ host: 'vault-3' }]],
  [
    `${says('hosts: down')}# A\n${ID}## B\nOn vault-2:\n${sh('date')}## C\n${sh('ssh vault-3\nid')}`,
    [{ host: 'down' }, { host: 'vault-2' }, { host: 'vault-3' }],
  ],
  [`# A\n${says('takes: 5min')}## Call\nCall Ada.\n## B\n${ID}`, [{ minutes: 5 }, {}]],
  [`1. Call Ada. ${says('takes: 5min')}2. Run:\n${ID}`, [{ title: 'Call Ada.', minutes: 5 }, {}]],
  [`1. Copy it to the\n   first node.\n${ID}`, [{ title: 'Copy it to the …' }]],
  [`1. Run it.\n   It is safe.\n${ID}`, [{}, { title: 'Run it.: id' }]],
  [`1. **Run it**\n   It is safe.\n${ID}`, [{ title: 'Run it' }]],
  [`${ID}${says('after-recovery: true')}Report it.`, [{}, { isAfterRecovery: true }]],
  [
    `<!-- vault-drill:\n  commands: date\n  hosts: vault-2\n-->\nOrder hosts.\n\n${ID}`,
    [{ blocks: ['date'], host: 'vault-2' }, {}],
  ],
  [`${says('manual-time: 9min')}# A\nCall Ada.\n${ID}`, [{}, {}, { minutes: 9, line: NO_LINE }]],
  [says('lines: run') + sh('uptime', ''), [{ blocks: ['uptime'] }]],
  [
    says('lines: { date: skip }') + sh('id\ndate') + sh('date'),
    [{ blocks: ['id'] }, { blocks: ['date'] }],
  ],
])('the page %j has the steps %j', (page, steps) => {
  expect(projectWith(page).steps()).toMatchObject(steps)
})

test('a section inherits the hosts of its parent, and may follow another section', () => {
  const page = `${says('hosts: down')}# A\n## B\n${ID}${says('follow: C')}Go on below.\n## C\n${sh('date')}`
  expect(projectWith(page, { file: 'start-nodes.md#B' }).steps()).toMatchObject([
    { blocks: ['id'], host: 'down' },
    { blocks: ['date'], host: 'down' },
  ])
})

test('the project file wins over the page', () => {
  const entry = { steps: { A: { hosts: 'vault-3' } } }
  const { steps } = projectWith(`# A\n${says('hosts: vault-2')}${ID}`, entry)
  expect(steps()).toMatchObject([{ host: 'vault-3' }])
})

test.each([
  ['Copy it to the …', ID],
  ['Copy it to the', ID],
  ['Copy it to the …: id', sh('date') + ID],
  ['Copy it to the: id', sh('date') + ID],
  // A manual step has the same first line.
  ['Copy it to the: id', `   Wait 5 min.\n${ID}`],
])('the project file may name a step whose title is cut as "%s"', (title, blocks) => {
  const entry = { steps: { [title]: { hosts: 'vault-3' } } }
  const { steps } = projectWith(`1. Copy it to the\n   first node.\n${blocks}`, entry)
  expect(steps().filter(({ host }) => host === 'vault-3')).toMatchObject([{ blocks: ['id'] }])
})

test.each([
  [says('{ host: vault-2 }') + ID, 'md:1: a comment has no key "host"; did you mean "hosts"?'],
  [says('{ hosts: vault-2') + ID, 'md:1: this comment is not valid YAML'],
  [says('hosts: vault-7') + ID, 'have "vault-7". Name some of vault-1'],
  [says('restore') + ID, 'md:1: this comment has no key'],
  [`${says('does: reboot')}Do it.\n${ID}`, 'md:1: does: expected some of initialize'],
  [ID + says('hosts: down'), 'md:4: nothing follows this comment'],
  [says('hosts: down') + says('hosts: leader') + ID, 'md:2: this comment contradicts line 1'],
  [says('takes: 5min') + ID, 'md:1: "takes" needs a manual step'],
  [`${says('takes: 5min')}# A\nCall.\n\nDrive.\n${ID}`, 'covers those in lines 3, 5'],
  [ID + says('manual-time: 5min') + ID, 'md:4: "manual-time" describes the whole procedure'],
  [says('lines: run') + sh('uptime\nwhoami', ''), 'but there are 2'],
  [sh(`${says('hosts: down')}id`), 'md:2: this comment is in a code block'],
  [says('lines: { date: skip }') + ID, 'has no line "date"'],
  [
    `## Before you start\n## Procedure\n${says('takes: 0')}1. Call, 1 min`,
    'md:3: a page in the format',
  ],
])('the page %j is refused: %s', (page, message) => {
  expect(projectWith(page).steps).toThrow(message)
})

test.each([
  ['Wait until `vault status` says that it is active.', 'prose'],
  ['Repeat `vault status` until it is active.', 'prose'],
  ['If not, try `sudo systemctl restart vault`.', 'prose'],
  ['It is up. If it is not,\nrun `sudo systemctl restart vault`.', 'prose'],
  ['Disable the job with `sudo crontab -u backup -e`.', 'prose'],
  ['Connect, and become root (`sudo -i`).', 'prose'],
  ['Restart it (`sudo systemctl restart vault`).', 'run'],
  ['If it fails, call Ada. Then run `sudo systemctl restart vault`.', 'run'],
  ['Then run `vault status` again.', 'run'],
])('the proposal for the command in %j is %s', (text, proposed) => {
  expect(listQuestions(projectWith(`${ID}${text}`).import())[0]?.proposed).toBe(proposed)
})

test.each([
  `Start the others. They join and unseal without help.\n${ID}`,
  `Put it on all three machines:\n${says('lines: skip')}${sh('VAULT_TOKEN=<token>')}${ID}`,
  `Put it on all three machines:\n${says('lines: { A=b: manual }')}${sh('A=b')}${ID}`,
])('no step of the page %j raises a question', (page) => {
  const project = projectWith(page)
  expect(listQuestions(project.import()).filter(({ keys }) => keys[3] === 'steps')).toEqual([])
  expect(project.steps().filter(({ host }) => host)).toEqual([])
})

test('where other steps have hosts, the question for those of a step stands at that step', () => {
  const page = `# A\nOn vault-2:\n${ID}## B\n${sh('systemctl start vault')}`
  const questions = listQuestions(projectWith(page).import())
  expect(questions.filter(({ keys }) => keys.includes('hosts'))).toMatchObject([
    { howToAnswer: expect.stringContaining('above the code block that contains line 8') },
  ])
})

const INIT = sh('vault operator init')
const RESTORE = sh('vault operator raft snapshot restore -force a.snap')

test.each([
  [INIT + sh('bao login') + RESTORE, 'bao login $(drill-value new-root-token)'],
  [INIT + RESTORE + sh('bao login'), 'bao login $(drill-value root-token)'],
  [INIT + sh('vault login -method=ldap') + RESTORE, 'vault login $(drill-value root-token)'],
  [INIT + sh('vault login <token>') + RESTORE, '$(drill-value new-root-token)'],
  [
    `${says('does: initialize')}Initialize it.\n${sh('vault login <token>')}${RESTORE}`,
    '$(drill-value new-root-token)',
  ],
  [INIT + RESTORE + sh('vault login <token>'), '$(drill-value root-token)'],
  [INIT + sh('./restore.sh\nvault login <token>'), '$(drill-value root-token)'],
  [sh('VAULT_TOKEN=<transit token>'), 'VALUE'],
  [`Ask for a seal token. Put it into the file:\n${sh('VAULT_TOKEN=<token from IT>')}`, 'VALUE'],
  [`Renew the seal token. Then log in:\n${sh('vault login <token>')}`, '$(drill-value root-token)'],
])('the token that is proposed for %j is %s', (page, token) => {
  const { proposed, example } =
    listQuestions(projectWith(page).import()).find(
      ({ keys }) => keys[1] === 'substitutions' && /login|token/.test(keys[2] ?? ''),
    ) ?? {}
  expect(proposed ?? example).toBe(token)
})

/** Answers the first question that a page can hold, and returns the bytes of that page. */
function answer(page: string | Buffer, value: string) {
  const project = projectWith(page)
  const list = () => listQuestions(project.import()).filter(({ inPage }) => inPage)
  const [question] = list() as [Question]
  saveAnswer(question, value, project.file, 'page')
  expect(list().map(({ keys }) => keys)).not.toContainEqual(question.keys)
  return readFileSync(project.path)
}

describe('an answer that is written into the page', () => {
  const HOSTS = says('{ hosts: down }')

  test.each([
    ['a block', `On a standby:\n@${ID}`, HOSTS],
    [
      'a block in a list',
      '1. On a standby:\n\n@   ```sh\n   id\n   ```\n2. Run:\n   ```sh\n   date\n   ```',
      `   ${HOSTS}`,
    ],
    ['a block in a quote', '> On a standby:\n@> ```sh\n> id\n> ```', `> ${HOSTS}`],
    ['an indented block', 'On a standby:\n\n@    vault status', HOSTS],
  ])('stands above %s', (_, page, added) => {
    expect(answer(page.replace('@', ''), 'down').toString()).toBe(page.replace('@', added))
  })

  test('stands at the end of a list item, and keeps the list whole', () => {
    const page = `1. Run:\n${ID}1. Unseal it.@\n1. Call Ada.\n`
    expect(answer(page.replace('@', ''), 'unseal').toString()).toBe(
      page.replace('@', ` ${says('{ does: unseal }').trim()}`),
    )
  })

  const utf16 = (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le')
  test.each<[string, (text: string) => Buffer]>([
    ['CRLF', (text) => Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['mixed line ends', (text) => Buffer.from(text.replace('id\n', 'id\r\n'))],
    ['a byte order mark', (text) => Buffer.from(`\uFEFF${text}`)],
    ['UTF-16', utf16],
    ['big-endian UTF-16', (text) => utf16(text).swap16()],
  ])('keeps each other byte of a page with %s', (_, encode) => {
    const page = `Unseal it in the café.  \n\n${ID}`
    expect(answer(encode(page), 'unseal')).toEqual(encode(says('{ does: unseal }') + page))
  })

  test('goes into the project file if a comment would change the page', () => {
    const page = 'On a standby:\n\n- ```sh\n  id\n  ```\n'
    expect(answer(page, 'down').toString()).toBe(page)
  })

  test('cannot end its comment', () => {
    const commands = 'echo --> a.json\nid'
    const page = answer(`Create a.json:\n${sh('[]', 'json')}`, commands)
    expect(projectWith(page).steps()).toMatchObject([{ blocks: [commands] }])
  })
})

test('--write fails if it cannot choose a section, and writes nothing', async () => {
  const { path, file } = projectWith(`# Backup\n${ID}# Restore\n${ID}`)
  const before = readFileSync(file)
  const options = ['--as', 'restore-cluster', '--write', '--project', dirname(file)]
  const { status, stderr } = await callDrill(['runbook', 'import', path, ...options])
  expect([status, readFileSync(file)]).toEqual([64, before])
  expect(stderr).toContain('start-nodes.md#*')
})
