import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { writeArchive } from '../../tests/support/write-archive.ts'
import { replay } from '../../tests/support/write-quarter.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { findChanges, signList } from '../verdict/record/signature.ts'

const home = mkdtempSync(join(tmpdir(), 'archive-'))
afterAll(() => rmSync(home, { recursive: true }))

const { archive, options, AUTHOR, UNPACKED, written, sh, verify, copy } = await writeArchive(home)

/** Lists the links of a page to other files. */
const listLinks = (page: string) =>
  new Set([...page.matchAll(/<a href="([^"#]+)/g)].map(([, link = '']) => link))

describe('an archive', { timeout: 60_000 }, () => {
  test('has the signed runs, and is verified packed and unpacked', async () => {
    expect(written.status).toBe(0)
    expect(readdirSync(join(home, UNPACKED, 'runs'))).toHaveLength(2)
    for (const path of [archive, copy(UNPACKED)]) {
      expect(await verify(path)).toMatchObject({
        status: 0,
        stdout: expect.stringContaining('RPO: met'),
      })
    }
  })

  test.each([
    ['edit s/Failed/Passed/ audit-report.html', 'audit-report.html was changed'],
    [`edit 's/"target":"30 min"/"target":"1 min"/' audit.json`, 'audit.json was changed'],
    ['rm -r runs/$(ls runs | head -1)', 'run.json is missing'],
    ['rm SHA256SUMS*', 'the archive is not signed'],
    ['echo Trust us >> README.md', 'README.md was changed'],
    ['cp "$SIGNERS" .', 'allowed_signers was added'],
    ['cd runs/$(ls runs | head -1) && echo >> review.md', 'review.md was changed'],
    ['cd runs/$(ls runs | head -1) && echo > run.json', 'run.json was changed'],
  ])('fails after %s', async (command, says) => {
    const folder = copy(UNPACKED)
    sh(command, folder)
    expect(await verify(folder)).toMatchObject({ status: 1, stdout: expect.stringContaining(says) })
  })

  test('fails if another person than its author signs it', async () => {
    const folder = copy(UNPACKED)
    signList(folder, 'operator', join(home, 'grace'))
    const stdout = expect.stringMatching(/^✗ .*grace@example.com has signed as operator.*\n$/)
    expect(await verify(folder)).toMatchObject({ status: 1, stdout })
  })

  test('gives the auditor new pages, whatever pages its signers have written', async () => {
    const folder = copy(UNPACKED)
    sh('echo Forged | tee audit-report.html runs/*/report.html', folder)
    for (const name of readdirSync(join(folder, 'runs'))) {
      signList(join(folder, 'runs', name), 'operator', join(home, 'ada'))
      signList(join(folder, 'runs', name), 'approver', join(home, 'grace'))
    }
    signList(folder, 'operator', join(home, 'ada'))
    for (const evidence of [archive, folder]) {
      const [, path = ''] = /^report (.*)\n$/m.exec((await verify(evidence)).stdout) ?? []
      expect(path).toMatch(`${home}/vault-drill-report-`)
      const page = readFileSync(path, 'utf8')
      expect(page).toMatch(/All 4 requirements are met.*example.com \(verified\)<\/span>Prepared/s)
      const titles = [...listLinks(page)].map((link) => {
        const linked = readFileSync(join(dirname(path), link), 'utf8')
        expect([link.includes('..'), listLinks(linked).size]).toEqual([false, 0])
        return /<title>(\w+)/.exec(linked)?.[1]
      })
      expect(titles.sort()).toEqual(['Failed', 'Passed'])
    }
    expect(findChanges(folder)).toEqual([])
  })

  test('tells the auditor its system and period', async () => {
    expect((await verify(archive)).stdout).toMatch(
      /^Audit report: Acme, Trading Vault, 2026-07-01 to 2026-09-30\n/,
    )
  })

  test('is not signed like a run', async () => {
    const approver = ['--key', join(home, 'grace'), '--as', 'approver']
    expect(await callDrill(['evidence', 'sign', archive, ...approver])).toMatchObject({
      status: 64,
      stderr: expect.stringContaining('Signatures cannot be added to an archive'),
    })
  })

  test("is verified with the project's list of signers, and needs one", async () => {
    const without = options.toSpliced(options.indexOf('--signers'), 2)
    const report = (...more: string[]) => callDrill(['evidence', 'report', ...without, ...more])
    const out = ['--out', join(home, 'page.html')]
    expect(await report(...out)).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/✗ RTO of the cluster.*no list of allowed/s),
    })
    expect((await report('--archive', join(home, 'a.tar.gz'), ...AUTHOR)).status).toBe(64)
    sh('cp "$SIGNERS" .', options[options.indexOf('--project') + 1] as string)
    expect((await report(...out)).status).toBe(0)
  })

  test('gives no list of signers to one of its runs', async () => {
    const folder = copy(UNPACKED)
    const [run = ''] = sh('cp "$SIGNERS" .; ls -d runs/*', folder).split('\n')
    expect((await verify(join(folder, run), join(folder, 'allowed_signers'))).status).toBe(64)
  })

  test('needs a key', async () => {
    const refused = await callDrill(['evidence', 'report', ...options, '--archive', archive])
    expect(refused).toMatchObject({ status: 64, stderr: expect.stringContaining('--key FILE') })
  })

  test('links to the report of each run', () => {
    const page = readFileSync(join(home, UNPACKED, 'audit-report.html'), 'utf8')
    const runs = readdirSync(join(home, UNPACKED, 'runs'))
    expect(listLinks(page)).toEqual(new Set(runs.map((name) => `audit-report-runs/${name}.html`)))
    for (const link of listLinks(page))
      expect(readFileSync(join(home, UNPACKED, link), 'utf8')).not.toContain('not verified')
  })

  test('to whose row another version gave another status says so', async () => {
    const folder = copy(UNPACKED)
    sh(`edit 's/"statuses":\\["met"/"statuses":["overdue"/' audit.json`, folder)
    signList(folder, 'operator', join(home, 'ada'))
    expect(await verify(folder)).toMatchObject({
      status: 2,
      stdout: expect.stringMatching(/another result.*as overdue, and this version derives met/s),
    })
  })

  test.each([
    ['met', 0],
    ['overdue', 2],
  ])('with a further row that was signed as %s is compared as a whole', async (status, code) => {
    const folder = copy(UNPACKED)
    sh(`edit 's/"statuses":\\[/&"${status}",/' audit.json`, folder)
    signList(folder, 'operator', join(home, 'ada'))
    const { stdout, status: exitCode } = await verify(folder)
    expect([exitCode, stdout.includes('The table was signed as not met')]).toEqual([code, code > 0])
  })

  test.each([
    ['counts as an attempt', '08-20', true, '2 of 3 attempts'],
    ['is older than the period', '06-20', false, '1 of 2 attempts'],
  ])(
    'has an unsigned pass only if the table needs it: one that %s',
    async (_, day, isKept, attempts) => {
      const reports = copy('reports')
      const project = options[options.indexOf('--project') + 1] as string
      const pass = writeRun(reports, [await replay('restore', `2026-${day}T09:00Z`, project)])
      const file = join(reports, 'a.tgz')
      await callDrill([
        'evidence',
        'report',
        ...options.with(1, reports),
        '--archive',
        file,
        ...AUTHOR,
      ])
      expect(sh('tar -tzf a.tgz', reports).includes(basename(pass))).toBe(isKept)
      expect(await verify(file)).toMatchObject({
        status: 0,
        stdout: expect.stringContaining(attempts),
      })
    },
  )

  test('has the raw files of an unsigned failure, and no page of it', async () => {
    const reports = copy('reports')
    sh('rm $(ls | head -1)/SHA256SUMS*', reports)
    await callDrill([
      'evidence',
      'report',
      ...options.with(1, reports),
      '--archive',
      `${reports}/a.tgz`,
      ...AUTHOR,
    ])
    sh('tar -xzf a.tgz', reports)
    const folder = join(reports, UNPACKED)
    expect(sh('ls runs/$(ls runs | head -1)', folder)).not.toMatch(/\.(html|md|xml)$/m)
    expect((await verify(folder)).status).toBe(0)
    sh('echo Passed > runs/$(ls runs | head -1)/report.html', folder)
    expect((await verify(folder)).stdout).toContain('report.html was added')
  })

  test.each([
    ['a token in a log', 'echo s.Q7dRk2VbN8xTfW3mLzY5cHjA > a.log', 'a.log'],
    [
      'found its own secret in a file',
      `edit 's/"asked"/"leaks": ["b.log"], "asked"/' run.json`,
      'b.log',
    ],
  ])('is not written if an unsigned failure has %s', async (_, command, file) => {
    const reports = copy('reports')
    sh(`cd $(ls | head -1); rm SHA256SUMS*; ${command}`, reports)
    const args = [...options.with(1, reports), '--archive', join(reports, 'a.tgz'), ...AUTHOR]
    expect(await callDrill(['evidence', 'report', ...args])).toMatchObject({
      status: 64,
      stderr: expect.stringContaining(`cannot be archived: there is a secret in ${file}`),
    })
    expect(readdirSync(reports)).not.toContain('a.tgz')
  })

  test.each([
    ['the key of another person', AUTHOR.with(1, join(home, 'grace')), 'would fail verification'],
    ['a key that does not exist', AUTHOR.with(1, join(home, 'none')), join(home, 'none')],
    ['no email address', AUTHOR.with(3, 'Ada'), 'has no email address'],
  ])('is not written if its author has %s', async (_, author, says) => {
    const args = [...options, '--archive', join(home, 'refused.tgz'), ...author]
    expect(await callDrill(['evidence', 'report', ...args])).toMatchObject({
      status: 64,
      stderr: expect.stringContaining(says),
    })
    expect(readdirSync(home)).not.toContain('refused.tgz')
  })

  test.each([
    ['was changed', 'echo >> review.md', 'review.md was changed'],
    ['cannot be read', `rm SHA256SUMS*; echo > run.json`, 'run.json is not valid JSON'],
  ])('fails if its author has signed a run in it that %s', async (_, command, says) => {
    const folder = copy(UNPACKED)
    sh(`cd runs/$(ls runs | head -1); ${command}`, folder)
    signList(folder, 'operator', join(home, 'ada'))
    expect(await verify(folder)).toMatchObject({ status: 1, stdout: expect.stringContaining(says) })
  })

  test.each([
    [
      'a second folder',
      'mkdir b; touch b/x; tar -czf b.tgz a b',
      64,
      'one folder and nothing else',
    ],
    ['only a file', 'touch x; tar -czf b.tgz x', 64, 'one folder and nothing else'],
    ['a link', `node -e 'fs.symlinkSync("README.md", "a/x")'; tar -czf b.tgz a`, 64, 'is a link'],
    ['a path that leaves it', 'cd a; tar -Pczf ../b.tgz ../a/README.md', 64, 'leads out of'],
    ['an absolute path', 'tar -Pczf b.tgz "$PWD/a/README.md"', 64, 'leads out of'],
    ['other headers', 'tar -czf b.tgz a', 1, 'was packed again'],
  ])('is refused if it is packed with %s', async (_, command, status, says) => {
    const folder = mkdtempSync(join(home, 'packed-'))
    sh(`export COPYFILE_DISABLE=1; cp -r ../${UNPACKED} a; ${command}`, folder)
    const ended = await verify(join(folder, 'b.tgz'))
    expect([ended.status, ended.stdout + ended.stderr]).toEqual([
      status,
      expect.stringContaining(says),
    ])
  })

  test.each([
    ['was changed', 'echo >> review.md', undefined],
    ['a stranger has signed', 'rm SHA256SUMS*', 'stranger'],
    [
      'is incomplete, and a stranger has signed',
      `rm SHA256SUMS*; node -e 'const { ended, exitCode, ...rest } = require("./run.json"); fs.writeFileSync("run.json", JSON.stringify(rest))'`,
      'stranger',
    ],
    [
      'is unsigned and forged',
      `rm SHA256SUMS*; edit 's/"exitCode": 0/"exitCode": 1/' run.json`,
      undefined,
    ],
  ])('names a run that %s, and has no file of it', async (_, command, key) => {
    const reports = copy('reports')
    const [first = '', second = ''] = readdirSync(reports)
    sh(`cd ${second}; echo '<script>1</script>' > read-me-first.html; ${command}`, reports)
    if (key) {
      sh(`ssh-keygen -q -t ed25519 -N '' -f ${key}`, reports)
      signList(join(reports, second), 'operator', join(reports, key))
    }
    const file = join(reports, 'a.tgz')
    const args = [...options.with(1, reports), '--archive', file, ...AUTHOR]
    const stdout = expect.stringMatching(
      /Records are intact: not met\n +The run \S+ does not count/,
    )
    expect(await callDrill(['evidence', 'report', ...args])).toMatchObject({ status: 1, stdout })
    const names = sh('tar -tzf a.tgz', reports)
    expect([names.includes(first), names.includes(second)]).toEqual([true, false])
    expect(await verify(file)).toMatchObject({ status: 0, stdout })
  })

  test.each([
    ['only packed', 'rm -r', 'not met'],
    ['also packed', 'test -d', 'met'],
  ])('sees a run that is %s', async (_, command, status) => {
    const reports = copy('reports')
    const [, second = ''] = readdirSync(reports)
    sh(`tar -cf ${second}.tar ${second}; ${command} ${second}`, reports)
    const args = [...options.with(1, reports), '--out', join(reports, 'audit.html')]
    const { stdout } = await callDrill(['evidence', 'report', ...args])
    expect(stdout).toContain(`Records are intact: ${status}`)
    const { stderr } = await verify(join(reports, `${second}.tar`))
    expect(stderr).toContain('unpack it')
  })

  test('is refused if the folder of a run has a line break in its name', async () => {
    const reports = copy('reports')
    sh(`mv $(ls | head -1) 'a\nb'`, reports)
    const args = [...options.with(1, reports), '--archive', join(reports, 'a.tgz'), ...AUTHOR]
    expect(await callDrill(['evidence', 'report', ...args])).toMatchObject({
      status: 64,
      stderr: expect.stringContaining('has a line break'),
    })
  })

  test("is trusted only with the auditor's own list of signers", async () => {
    const folder = copy(UNPACKED)
    sh('cp "$SIGNERS" . && grep ^ada "$SIGNERS" > ../only-ada', folder)
    expect((await verify(folder, join(folder, 'allowed_signers'))).status).toBe(64)
    expect((await verify(archive, '/none')).stderr).toContain('signers /none does not exist')
    expect((await verify(archive, join(home, 'only-ada'))).stdout).toContain('approver is not in')
  })
})

test.each([
  ['unsigned', '2026-08-01', 0],
  ['signed', '2026-01-01', 0],
  ['signed', '2026-08-01', 1],
  ['changed', '2026-01-01', 1],
])(
  'a run of an older format that is %s and from %s is named, and the status is %i',
  async (state, day, status) => {
    const reports = copy('reports')
    sh(`mkdir old && echo '{ "format": 1, "started": "${day}T09:00:00Z" }' > old/run.json`, reports)
    if (state !== 'unsigned') signList(join(reports, 'old'), 'operator', join(home, 'ada'))
    if (state === 'changed') sh('echo >> old/run.json', reports)
    const args = [...options.with(1, reports), '--out', `${reports}.html`]
    expect(await callDrill(['evidence', 'report', ...args])).toMatchObject({
      status,
      stdout: expect.stringMatching(/(run|as) old\b/),
    })
    expect((await callDrill(['history', '--from', reports])).status).toBe(0)
  },
  60_000,
)
