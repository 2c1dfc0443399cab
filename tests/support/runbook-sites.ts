import { join } from 'node:path'
import { readBash } from '../../harness/runbook/bash.ts'
import { provideRunbook, renderRunbook } from '../../harness/runbook/built-in.ts'
import { findProcedure } from '../../harness/runbook/find-procedure.ts'
import { TARGETS } from '../../harness/sandbox/targets.ts'
import { Seal } from '../../harness/spec/cluster-options.ts'
import { DEFAULT_NAMES } from '../../harness/spec/site-names.ts'

const SINGLE = { ...DEFAULT_NAMES, hosts: ['kv'] }
export const WITH_DATABASE = { ...DEFAULT_NAMES, database: true }

/** The sites for which the built-in runbook has different pages. */
export const SITES = TARGETS.flatMap(({ operator }) => {
  const common = { operator, platform: operator.platform }
  return [
    ...Seal.options.map((seal) => ({ ...common, seal, product: 'vault' as const })),
    { ...common, seal: 'awskms' as const, product: 'vault' as const, names: WITH_DATABASE },
    { ...common, seal: 'shamir' as const, product: 'openbao' as const, names: SINGLE },
  ]
})

/** Returns the built-in procedures of a site, and each of their code blocks as a parsed script. */
export function readProcedures(site: (typeof SITES)[number]) {
  // Reading each page by its path applies all rules for a user's procedure.
  const procedures = [...renderRunbook(site).keys()]
    .filter((file) => file.endsWith('.md') && file !== 'README.md')
    .map((file) => findProcedure(join(provideRunbook(site), file), site))
  const scripts = procedures
    .flatMap(({ before, steps }) => [...before, ...steps.flatMap(({ blocks }) => blocks)])
    .map(readBash)
  return { procedures, scripts }
}
