import { basename } from 'node:path'
import { describe, expect, test } from 'vitest'
import { readProcedures, SITES, WITH_DATABASE } from '../../tests/support/runbook-sites.ts'
import { readPackageVersion } from '../lib/package-version.ts'
import { DEFAULT_NAMES } from '../spec/site-names.ts'
import { renderRunbook } from './built-in.ts'
import { findProcedure } from './find-procedure.ts'
import { lintProcedure } from './lint.ts'

/** The pages that an operator follows in a disaster. */
const FOR_DISASTERS =
  /^(start-nodes|replace-node|recover-(quorum|secrets)|restore-(cluster|in-place)|region-failover|after-restore)\.md$/
describe.each(SITES)('the runbook for $platform, $seal and $product', (site) => {
  const files = renderRunbook(site)
  const pages = [...files].filter(([file]) => file.endsWith('.md'))
  const { procedures, scripts } = readProcedures(site)

  test('has no template syntax, and no link to a missing file', () => {
    const problems = pages.flatMap(([file, text]) => {
      const links = text.match(/(?<=\]\()(?!http)[^#)]+/g) ?? []
      const missing = links.filter((link) => !files.has(link))
      return [...missing, ...(text.match(/\{[%#{].*/g) ?? [])].map((each) => `${file}: ${each}`)
    })
    expect(problems).toEqual([])
  })

  test('has links that lead from its README to each page', () => {
    const reached = new Set(['README.md'])
    for (const file of reached) {
      for (const link of files.get(file)?.match(/(?<=\]\()[\w-]+\.md/g) ?? []) reached.add(link)
    }
    const unlinked = pages.map(([file]) => file).filter((file) => !reached.has(file))
    expect(unlinked, 'Link the page from runbook/README.md, or from a page that it links').toEqual(
      [],
    )
  })

  test('defines no function', () => {
    expect(scripts.flatMap(({ functions }) => [...functions])).toEqual([])
  })

  test('lets an operator run each step in a new terminal', () => {
    const problems = procedures.flatMap((procedure) =>
      procedure.steps.flatMap((step) =>
        lintProcedure({ ...procedure, steps: [step] }, site.operator, site),
      ),
    )
    expect(problems).toEqual([])
  })

  test('says what each step prints, and on each page for a disaster what it needs', () => {
    const opening =
      /^# .*\n\n- \*\*When.*\n- \*\*You need.*\n- \*\*Phases.*\n- \*\*Duration.* \d+ s /
    const problems = procedures.flatMap(({ path, steps }) => {
      const name = basename(path)
      const page = files.get(name) ?? ''
      const silent = steps.filter(({ blocks, expected }) => blocks.length > 0 && !expected)
      return [
        ...(FOR_DISASTERS.test(name) && !opening.test(page) ? ['no opening'] : []),
        ...silent.map(({ title }) => `no expectation: ${title}`),
        ...(page.match(/date > \w+/g) ?? []), // a marker file
        ...(page.match(/```\n\n +Expected.*\*\*.*/g) ?? []), // a warning after its command
      ].map((problem) => `${name}: ${problem}`)
    })
    expect(problems).toEqual([])
  })

  test('has steps for a database only if the site has one', () => {
    const hasSteps = pages.some(([, text]) => text.includes('psql'))
    expect(hasSteps).toBe('names' in site && site.names === WITH_DATABASE)
  })

  test.each(['restore-cluster.md', 'restore-in-place.md'])(
    'shows the backup in %s, then asks for approval, and then restores it',
    (page) => {
      const order = /check choose-backup.*Get approval.*vault operator raft snapshot restore/s
      expect(files.get(page)).toMatch(order)
      expect(files.get(page)?.includes('vault operator unseal')).toBe(site.seal === 'shamir')
    },
  )
})

test('a restore of the default site has at most 12 steps', () => {
  expect(findProcedure('restore-cluster').steps.length).toBeLessThanOrEqual(12)
})

test('the README of a copy begins with its version and its assumptions', () => {
  const [opening = '', firstSection] = renderRunbook({}).get('README.md')?.split('\n## ') ?? []
  expect(opening).toContain(`example runbook of vault-drill ${readPackageVersion()}.`)
  expect(firstSection).toMatch(/^What it assumes/)
})

test('the settings of a copy come from the project', () => {
  const own = { region: 'us-west-2', backupPrefix: 'raft/', backupEveryMinutes: 120 }
  const files = renderRunbook({ names: { ...DEFAULT_NAMES, ...own } })
  expect(files.get('settings.sh')).toMatch(
    /primary_region=us-west-2.*prefix='?raft\/.*schedule='0 \*\/2 .*secondary_region=us-east-1/s,
  )
  expect(files.get('alerts.yml')).toContain('> (120 + 5) * 60')
})

test.each([
  [undefined, 365],
  [90, 365],
  [365, 396],
  [2555, 2586],
])('with a retention of %s days, monthly backups expire after %i', (backupRetentionDays, days) => {
  const page = renderRunbook({ names: { ...DEFAULT_NAMES, backupRetentionDays } }).get('backup.md')
  const { Rules } = JSON.parse(/```json(.*?)```/s.exec(page ?? '')?.[1] ?? '')
  expect(Rules.at(-1)).toMatchObject({ ID: 'vault-monthly', Expiration: { Days: days } })
})

test('docs/runbook/ shows the pages for the default site', async () => {
  for (const [file, text] of [...renderRunbook({})].filter(([file]) => file.endsWith('.md'))) {
    const page = text.replaceAll(/\]\((?!http|#|[\w-]+\.md)/g, '](../../runbook/')
    const source = `<!-- Generated from runbook/${file} for systemd and AWS KMS. -->`
    await expect(`${source}\n${page}`).toMatchFileSnapshot(`../../docs/runbook/${file}`)
  }
})
