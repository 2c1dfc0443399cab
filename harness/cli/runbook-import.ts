import chalk from 'chalk'
import { Command } from 'commander'
import type { OperatorHost, Target } from '../cluster/target.ts'
import { readCatalogue } from '../drill/plan/catalogue.ts'
import { findUnmetNeed } from '../drill/plan/needs.ts'
import { describeOperator, findScenariosRunning } from '../drill/plan/procedures.ts'
import type { Scenario } from '../drill/scenario/scenario.ts'
import { align } from '../lib/columns.ts'
import { readUserText } from '../lib/read-file.ts'
import { replaceUserText } from '../lib/replace-file.ts'
import { NO_LINE } from '../lib/step-title.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { PROJECT_FILE } from '../project/file-names.ts'
import { isExample, loadProject, type Project } from '../project/project.ts'
import { GAP } from '../project/yaml-file.ts'
import { formatStepNote } from '../runbook/describe-procedure.ts'
import { formatProposedEntries, mergeProposedEntries } from '../runbook/import/findings.ts'
import { type FileImport, importFile } from '../runbook/import/import-file.ts'
import { formatQuestions, listQuestions } from '../runbook/import/questions.ts'
import { isBuiltInFormat, readMarkdown } from '../runbook/procedure.ts'
import {
  listNameWarnings,
  NAME_HINT,
  PROCEDURE_NAME,
  resolveAnsweredRunbook,
  SNAPSHOT_CHECKS,
  splitHeading,
} from '../runbook/user-runbook.ts'
import { getTarget } from '../sandbox/targets.ts'
import type { Choice } from './ask-import.ts'
import { print, printWarnings } from './print.ts'
import { PROJECT } from './project-option.ts'
import { ON } from './run-options.ts'

type Options = {
  readonly project?: string
  readonly as?: string
  readonly on?: string
  readonly write?: true
}

export const importCommand = (): Command =>
  new Command('import')
    .description('add your procedure to the project file; in a terminal, ask its open questions')
    .argument('<file>', 'Markdown (FILE or FILE#HEADING), a script, a playbook or a Job manifest')
    .addOption(PROJECT)
    .option('--as <procedure>', 'its name; a built-in name replaces that procedure')
    .addOption(ON)
    .option('--write', 'ask nothing: add the proposals, and mark the open questions as gaps')
    .action(runImport)

async function runImport(reference: string, options: Options): Promise<void> {
  const { as: name } = options
  if (name !== undefined) {
    if (!PROCEDURE_NAME.test(name)) throw new WrongInput(`--as: ${NAME_HINT}`)
    printWarnings(listNameWarnings({ procedures: { [name]: { path: reference } } }))
  }
  const { file } = splitHeading(reference)
  if (isBuiltInFormat(readMarkdown(file))) {
    throw new WrongInput(
      `${file} has the format of the built-in procedures, so it needs no import; check it with "vault-drill runbook show ${file}"`,
    )
  }
  const project = loadProject(options.project)
  const operator = describeImportHost(project, getTarget(options.on))
  const read = ({ reference, as }: Choice) =>
    importFile(reference, loadProject(options.project), { as, operator })
  let choice: Choice = { reference, as: options.as }
  const isAttended = process.stdin.isTTY && process.stdout.isTTY && !options.write
  if (isAttended && project.file !== undefined && !isExample(project)) {
    const { askImport } = await import('./ask-import.ts')
    choice = await askImport(project.file, choice, read)
  }
  const imported = read(choice)
  const { pieces, sections, needsSection } = imported
  if (options.write) write(imported, project)
  if (pieces.length > 0) printLines(imported)
  const rows = sections.map(({ title, line, depth, replaces = '' }) => {
    return [`${line}`.padStart(5), '  '.repeat(Math.min(depth, 5) - 1) + title, replaces]
  })
  const heading = chalk.bold('Sections with commands, and the procedure that each may replace')
  if (rows.length > 0 && !choice.reference.includes('#')) print('', heading, align(rows))
  if (needsSection) {
    print(
      '',
      `Choose one procedure: vault-drill runbook import "${file}#TITLE". If all sections are steps of one, write "${file}#*".`,
    )
    return
  }
  printFindings(imported, project.file ?? PROJECT_FILE, options)
  await printScenarios(imported, project, options)
}

/** Prints the scenarios that can test the imported procedure. */
async function printScenarios({ replaces }: FileImport, project: Project, { on }: Options) {
  if (replaces === undefined || replaces === SNAPSHOT_CHECKS) return
  const { scenarios } = await readCatalogue([], project)
  const runbook = resolveAnsweredRunbook(project)
  const [first, ...others] = findScenariosRunning(replaces, scenarios).filter((name) => {
    const scenario = scenarios.get(name) as Scenario
    return findUnmetNeed(getTarget(on), scenario, runbook) === undefined
  })
  if (first === undefined) {
    print('', `No scenario runs ${replaces}. In a sandbox: vault-drill runbook run ${replaces}`)
    return
  }
  const command = `vault-drill run ${first}${on ? ` --on ${on}` : ''} --dry-run`
  print('', `Next: "${command}" also checks the hosts, units and simulated commands.`)
  const all = (scenarios.get(first) as Scenario).steps
  const index = all.findIndex(({ procedures }) => procedures.some(({ name }) => name === replaces))
  const before = all.slice(0, index).flatMap(({ procedures }) => procedures)
  const faults = all[index]?.type === 'incident' ? all[index].injects : []
  const steps = [
    `up${on ? ` --on ${on}` : ''}`,
    ...before.map(({ name }) => `runbook run ${name}`),
    ...faults.map(({ kind, selector }) => `inject ${kind.name} ${selector}`),
    `runbook run ${replaces}`,
  ]
  print(
    'To correct failed steps as you go, in one sandbox:',
    ...steps.map((each) => `  vault-drill ${each}`),
  )
  if (others.length > 0) print(`Other scenarios with ${replaces}: ${others.slice(0, 5).join(', ')}`)
}

const COLORS = {
  command: chalk.green,
  output: chalk.dim,
  manual: chalk.yellow,
  prose: chalk.dim,
  skipped: chalk.yellow,
  'not understood': chalk.red,
}

/** Prints the classification of each statement, line and inline command, grouped by step. */
function printLines({ pieces, procedure: { steps } }: FileImport): void {
  const waiting = Map.groupBy(steps, ({ line }) => line)
  const printSteps = (line: number) => {
    for (const step of waiting.get(line)?.splice(0) ?? []) {
      print(chalk.cyan(`Step "${step.title}"${formatStepNote(step)}`))
    }
  }
  for (const { line, kind, text } of pieces) {
    printSteps(line)
    const [first = '', ...more] = text.trim().split('\n')
    const range = more.length === 0 ? `${line}` : `${line}-${line + more.length}`
    const short = first.replace(/^(.{70}).{3,}/, '$1 …')
    print(`${range.padStart(9)}  ${COLORS[kind](kind.padEnd(14))}  ${short}`)
  }
  printSteps(NO_LINE)
  const kinds = [...Map.groupBy(pieces, ({ kind }) => kind)]
  print(kinds.map(([kind, all]) => `${all.length} ${kind}`).join(', '))
}

function printFindings(imported: FileImport, file: string, options: Options): void {
  const { findings } = imported
  const section = (title: string, lines: readonly string[]) => {
    if (lines.length > 0) print('', chalk.bold(title), lines)
  }
  const listed = (stops: boolean) =>
    findings
      .filter((each) => (stops ? each.stops : !each.stops && each.entry === undefined))
      .map(({ line, says }) => `  line ${line}: ${says}`)
  section('Problems that prevent a run', listed(true))
  section('Check', listed(false))
  const title = options.write
    ? `Added to ${file}. Replace each ${GAP} there with your answer`
    : `Proposed for ${file}. --write adds them, and marks the commented-out ones as gaps`
  section(title, formatProposedEntries(findings))
  const inPage = listQuestions(imported).filter((each) => each.isOpen && each.inPage)
  section(
    'Answers that survive a rewording if they stand in the page',
    inPage.map(({ line, howToAnswer }) => `  line ${line}: ${howToAnswer}`),
  )
  if (findings.length === 0) print('', `Nothing is proposed for ${file}.`)
}

function write(imported: FileImport, project: Project): void {
  const { findings, needsSection } = imported
  const { file } = project
  if (file === undefined || isExample(project)) {
    throw new WrongInput('--write needs a project file of your own; "vault-drill init" writes one')
  }
  if (needsSection) {
    const question = formatQuestions(listQuestions(imported))
    throw new WrongInput(['--write has written nothing:', ...question].join('\n'))
  }
  if (findings.some(({ entry }) => entry?.keys[2] === 'NAME')) {
    throw new WrongInput(
      '--write needs --as NAME to name the procedure; choose a new name, or one from "vault-drill runbook list"',
    )
  }
  replaceUserText(file, mergeProposedEntries(readUserText(file), findings))
}

/** Describes the operator's host without a whole system, because the project may still have gaps. */
export function describeImportHost(project: Project, target: Target): OperatorHost {
  if (target.describePods === undefined) return target.operator
  const { product = 'auto', version } = project.server
  const { options } = target.read(target.listServerFiles(project), product)
  const cluster = { ...options, tools: project.runbook.tools }
  return describeOperator({ target, product, version, overrides: {}, cluster }, [])
}
