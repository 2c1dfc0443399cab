import { relative } from 'node:path'
import type { Reporter, TestCase, TestModule, TestRunEndReason } from 'vitest/node'
import { print } from '../../harness/cli/print.ts'
import { type Result, readResult, saveResult } from './results.ts'
import { type Item, toProject } from './selection.ts'

/** In this project, each test is an item. In the others, each file is. */
export const CASES = 'cases'

/** Returns the path of a test file, relative to the working directory. */
export const nameOf = ({ moduleId }: { readonly moduleId: string }): string =>
  relative('.', moduleId)

type Thrown = {
  readonly message: string
  readonly diff?: string
  readonly VITEST_TEST_PATH?: string
}

/** Stores each result at once. Vitest's reporters write at the end, which an interrupted run lacks. */
export class Recorder implements Reporter {
  readonly #commit: string
  /** The item that has started last in each file, by the file's absolute path. */
  readonly #started = new Map<string, Item>()

  constructor(commit: string) {
    this.#commit = commit
  }

  onTestModuleQueued(file: TestModule): void {
    if (file.project.name !== CASES) this.#started.set(file.moduleId, itemOf(file))
  }

  onTestCaseReady({ project, module, name, options }: TestCase): void {
    if (project.name !== CASES || options.mode !== 'run') return
    this.#started.set(module.moduleId, { project: CASES, name })
  }

  onTestCaseResult(test: TestCase): void {
    const { state, errors = [] } = test.result()
    if (test.project.name !== CASES || (state !== 'passed' && state !== 'failed')) return
    const durationMs = test.diagnostic()?.duration ?? 0
    this.#save({ project: CASES, name: test.name }, { state, durationMs }, errors)
    print(`${state}: ${test.name}`)
  }

  onTestModuleEnd(file: TestModule): void {
    if (file.project.name === CASES) return
    const open = [...file.children.allTests()].filter((test) => test.result().state !== 'passed')
    const isComplete = file.state() === 'passed' && open.length === 0
    const state = file.state() === 'failed' ? 'failed' : isComplete ? 'passed' : 'not run'
    const tests = open.map((test) => `${test.fullName} (${test.result().state})`)
    this.#save(itemOf(file), { state, durationMs: file.diagnostic().duration, tests }, [
      ...[file, ...file.children.allSuites()].flatMap((suite) => suite.errors()),
      ...open.flatMap((test) => test.result().errors ?? []),
    ])
  }

  /** Fails the item that has caused an error outside of its tests. */
  onUnhandledError(error: Thrown): void {
    const item = this.#started.get(error.VITEST_TEST_PATH ?? '')
    if (item !== undefined) this.#save(item, { state: 'failed' }, [error])
  }

  /** Fails each item whose worker has crashed. Otherwise `--resume` would retry it. */
  onTestRunEnd(_: unknown, errors: readonly Thrown[], reason: TestRunEndReason): void {
    if (reason === 'interrupted') return
    for (const item of this.#started.values()) {
      if (readResult(item).commit === undefined) this.#save(item, { state: 'failed' }, errors)
    }
  }

  #save(item: Item, news: Partial<Result>, thrown: readonly Thrown[]): void {
    const known = readResult(item)
    const errors = thrown.map(({ message, diff = '' }) => `${message}\n${diff}`.trim())
    saveResult({
      ...known,
      ...news,
      ...(known.state === 'failed' && { state: 'failed' }),
      commit: this.#commit,
      errors: [...known.errors, ...errors],
    })
  }
}

const itemOf = (file: TestModule): Item => ({
  project: toProject(file.project.name),
  name: nameOf(file),
})
