import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { CI_FILES } from '../../harness/cli/ci/write-job.ts'
import type { OrdinaryUser } from './ordinary-user.ts'
import type { Ended } from './run-shell.ts'

type Variables = Readonly<Record<string, string>>
export type Step = {
  readonly id?: string
  readonly name?: string
  readonly if?: string
  readonly env?: Variables
  readonly run?: string
  readonly uses?: string
  readonly with?: Variables
}

/** `${{ NAME == 'WANTED' && 'VALUE' || '' }}` */
const CHOICE = /\$\{\{ (\S+) == '([^']*)' && '([^']*)' \|\| '' \}\}/g

/**
 * Runs the commands of a job in the user's generated workflow, with their conditions, as a GitHub
 * runner would. Actions are listed, and passed to `act`.
 * @param context the values of expressions, such as `secrets.DRILL_SIGNING_KEY`. Others are empty.
 * @returns the end of each command by the name of its step, and the actions whose condition held
 */
export async function runGitHubJob(
  user: OrdinaryUser,
  job: string,
  context: Variables,
  act?: (step: Step) => Promise<void>,
) {
  const workflow = parse(readFileSync(join(user.project, CI_FILES.github), 'utf8'))
  const values = new Map(Object.entries(context))
  const expand = (text: string) =>
    text
      .replaceAll(/\$\{\{ (\S+) \}\}/g, (_, name) => values.get(name) ?? '')
      .replaceAll(CHOICE, (_, name, wanted, value) => (values.get(name) === wanted ? value : ''))
  const files = {
    GITHUB_PATH: join(user.home, 'path'),
    GITHUB_OUTPUT: join(user.home, 'output'),
    GITHUB_STEP_SUMMARY: join(user.home, 'summary'),
  }
  await user.shell(`truncate --size 0 ${Object.values(files).join(' ')}`)
  const commands: Record<string, Ended> = {}
  const actions: Step[] = []
  for (const step of workflow.jobs[job].steps as readonly Step[]) {
    const hasFailed = Object.values(commands).some(({ status }) => status !== 0)
    if (!isDue(step.if, hasFailed, values)) {
      values.set(`steps.${step.id}.outcome`, 'skipped')
      continue
    }
    if (step.run === undefined) {
      actions.push(step)
      await act?.(step)
      continue
    }
    const own = Object.entries(step.env ?? {}).map(([name, value]) => [name, expand(value)])
    const env = { ...workflow.env, ...Object.fromEntries(own), ...files, RUNNER_TEMP: user.home }
    const script = `PATH=$(tr '\\n' : < "$GITHUB_PATH")$PATH\n${expand(step.run)}`
    const limitMinutes = workflow.jobs[job]['timeout-minutes']
    const ended = await user.run(script, { env, limitMinutes })
    commands[step.name ?? step.run] = ended
    values.set(`steps.${step.id}.outcome`, ended.status === 0 ? 'success' : 'failure')
    const outputs = readFileSync(files.GITHUB_OUTPUT, 'utf8').matchAll(/^(\w+)=(.*)$/gm)
    for (const [, name, value = ''] of outputs)
      values.set(`steps.${step.id}.outputs.${name}`, value)
    writeFileSync(files.GITHUB_OUTPUT, '')
  }
  return { commands, actions, values, summary: readFileSync(files.GITHUB_STEP_SUMMARY, 'utf8') }
}

/** Evaluates the few conditions that our jobs use. @throws for any other */
function isDue(condition = '', hasFailed: boolean, values: ReadonlyMap<string, string>): boolean {
  const terms = condition === '' ? [] : condition.slice('${{ '.length, -' }}'.length).split(' && ')
  if (hasFailed && !terms.includes('!cancelled()')) return false
  return terms.every((term) => {
    if (term === '!cancelled()') return true
    const [, name, sign, wanted] = /^([\w.-]+)(?: ([=!])= '([^']+)')?$/.exec(term) ?? []
    if (name === undefined) throw new Error(`the test cannot evaluate the condition ${term}`)
    if (wanted === undefined) return Boolean(values.get(name))
    return (values.get(name) === wanted) === (sign === '=')
  })
}
