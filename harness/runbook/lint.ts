import { basename } from 'node:path'
import { readBash, type ShellCommand } from './bash.ts'
import type { RunbookSite } from './built-in.ts'
import { isCheckable } from './expected.ts'
import type { Jump, Procedure, ProcedureStep } from './procedure.ts'
import { DEFAULT_HOST, findOtherPlatform } from './programs.ts'
import { findLookalikes } from './scripts.ts'
import { readOpeningScripts } from './settings.ts'

/**
 * Returns a message, with file and line, for each problem that an operator would hit when pasting
 * this procedure into a shell on `host`.
 */
export function lintProcedure(
  procedure: Procedure,
  host = DEFAULT_HOST,
  site: RunbookSite = host,
): readonly string[] {
  const file = basename(procedure.path)
  if (procedure.steps.length === 0)
    return [`${file}: there is no numbered step below "## Procedure"`]
  const missing = [...procedure.before, ...procedure.steps.flatMap(({ blocks }) => blocks)]
    .flatMap((block) => readBash(block).commands)
    .find(({ name }) => findOtherPlatform(name, host))?.name
  if (missing !== undefined) {
    return [
      `${file} needs "${missing}", which only a target with ${findOtherPlatform(missing, host)} has; choose one with --on`,
    ]
  }
  const problems = procedure.before.flatMap((block) =>
    lintBlock(block).map((problem) => `${file}, "Before you start": ${problem}`),
  )
  for (const step of procedure.steps) {
    const found = [...lintStep(step), ...step.blocks.flatMap(lintBlock)]
    problems.push(
      ...found.map((problem) => `${file}:${step.line}, step ${step.number}: ${problem}`),
    )
  }
  return [...problems, ...lintVariables(procedure, site)]
}

function lintBlock(block: string): readonly string[] {
  const { problem, commands } = readBash(block)
  const waiting = commands.flatMap((command) => {
    const [, advice] = WAITING.find(([waits]) => waits(command)) ?? []
    return advice === undefined ? [] : [`"${command.text}" waits for input: ${advice}`]
  })
  if (problem === undefined) return waiting
  const causes = findLookalikes(block).map(({ line, says }) => `line ${line}: ${says}`)
  return [`Bash syntax error: line ${problem.line}: ${problem.why}`, ...causes, ...waiting]
}

function lintStep({ blocks, expected, minutes }: ProcedureStep): readonly string[] {
  const problems: string[] = []
  if (blocks.length > 1)
    problems.push(`the step has ${blocks.length} blocks; put each block in its own step`)
  if (blocks.length === 0 && minutes === undefined) {
    problems.push('a manual step needs a duration, such as "2 min", and no ambiguous time')
  }
  if (expected !== undefined && !isCheckable(expected)) {
    problems.push(`"Expected: ${expected}" cannot be checked; write ${FORMS}`)
  }
  return problems
}

const FORMS =
  '`word`, no `word`, two `word`, `a` or `b`, `word` in each line, nothing, or exit status 2'

const WAITING: readonly (readonly [(command: ShellCommand) => boolean, advice: string])[] = [
  [
    ({ name, words, input }) =>
      name === 'ssh' && input !== 'own' && !words.some((word) => /^-\w*n$/.test(word)),
    'ssh reads the next pasted lines: write ssh -n',
  ],
  [({ name, input }) => name === 'read' && input === undefined, 'read waits for a line'],
  [
    ({ name, words }) => name === 'vault' && words.join(' ') === 'operator unseal',
    'vault operator unseal asks for a key',
  ],
  [({ name, words }) => name === 'vault' && words.join() === 'login', 'it asks for a token'],
  [
    ({ name, words }) => name === 'tail' && words.some((word) => /^-\w*f\w*$/.test(word)),
    'it never ends',
  ],
  [({ name }) => /^(less|more|vi|vim|nano|top|watch|passwd)$/.test(name), 'it is interactive'],
]

/** Reports variables that are used before they are set, on each path through the procedure. */
function lintVariables(procedure: Procedure, site: RunbookSite): readonly string[] {
  const shared = readOpeningScripts(procedure, site).map(readBash)
  const jumps: (readonly [from: number, goOn: Jump])[] = [[0, { step: 1, printed: '' }]]
  if (procedure.goOn !== undefined) jumps.push([0, procedure.goOn])
  procedure.steps.forEach(({ goOn, next }, i) => {
    if (next !== undefined) jumps.push([i + 1, next])
    if (goOn !== undefined) jumps.push([i, goOn])
  })
  const inOpening = shared.flatMap(({ assigned }) => assigned.map(({ name }) => name))
  // A jump that skips no step is the same path as the first.
  const paths = jumps.filter(
    ([from, { step }], i) => i === 0 || (procedure.steps[from]?.number ?? step) < step,
  )
  const problems = paths.flatMap(([from, { step: next, printed }]) => {
    const known = new Set([...ENVIRONMENT, ...inOpening])
    return procedure.steps.flatMap(({ number, line, blocks }, i) => {
      if (i >= from && number < next) return []
      const script = readBash(blocks.join('\n'))
      for (const { name } of script.assigned) known.add(name)
      const unset = [...script.used].filter((name) => !known.has(name))
      const way = next === 1 ? '' : ` when \`${printed}\` leads to step ${next}`
      const place = `${basename(procedure.path)}:${line}, step ${number}`
      return unset.map((name) => `${place}: no block sets $${name}${way}`)
    })
  })
  return [...new Set(problems)]
}

export const ENVIRONMENT = [
  ...['HOME', 'PATH', 'PWD', 'USER', 'SECONDS', 'RANDOM', 'HOSTNAME', 'EPOCHSECONDS'],
  ...['VAULT_ADDR', 'VAULT_TOKEN', 'VAULT_CACERT'], // `vault-drill snapshot test` sets them
  ...['AWS_ENDPOINT_URL', 'AWS_DEFAULT_REGION', 'AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'],
]
