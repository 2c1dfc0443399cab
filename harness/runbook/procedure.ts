import { basename, dirname, extname, relative } from 'node:path'
import { formatBytes } from '../lib/bytes.ts'
import { INPUT_LIMITS } from '../lib/input-limits.ts'
import { readFile } from '../lib/read-file.ts'
import type { Secret } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Action, UserProcedure } from '../verdict/record/plan.ts'
import { readDuration } from './durations.ts'
import type { MayFail } from './failures.ts'
import { type Container, type PageBlock, readPage } from './page.ts'
import type { Substitution, Values } from './substitutions.ts'

/**
 * A runbook procedure: a Markdown file whose commands run exactly as written. The `sh` blocks below
 * "Before you start" run first. Each numbered item below "Procedure" is a step, and "Expected:" says
 * what its block has to print. A step without a block is a manual step.
 */
export type Procedure = {
  readonly path: string
  /** `root` is copied to `~/runbook` on each host. The shell begins in `start`, at or below it. */
  readonly folders: { readonly root: string; readonly start: string }
  /** A name such as `restore-cluster`, or the path of a user's procedure. */
  readonly name: string
  /** The name under which the project lists a user's procedure, such as `restore-cluster`. */
  readonly listedAs?: string | undefined
  readonly origin: 'built-in' | 'user'
  readonly title: string
  /** True if the file does not follow the format of the built-in procedures. */
  readonly isFreeForm?: boolean
  /** The project's entry for a user's procedure, together with the answers in its page. */
  readonly settings?: UserProcedure
  readonly before: readonly string[]
  /** The substitutions that were applied to the blocks in `before`. */
  readonly openingSubstitutions?: readonly Substitution[]
  readonly goOn?: Jump | undefined
  /** A manual step that `findProcedure` puts first, if it applies to the cluster's seal. */
  readonly preparation?: Preparation | undefined
  /**
   * The manual step that the first use of a key share adds, unless the procedure has passed its own
   * step for the key holders, which has the number `after`.
   */
  readonly keyHolders?: { readonly step: ProcedureStep; readonly after: number | undefined }
  readonly steps: readonly ProcedureStep[]
  /** The project's shell settings. Unset for a built-in procedure. */
  readonly shell?: ShellSettings
  /** Secret values from the project file. Mask them wherever a command or its output is shown. */
  readonly secrets?: readonly Secret[]
}

/** The keys `environment`, `logged-in` and `may-fail` of a project. */
export type ShellSettings = {
  readonly environment: Values
  readonly isLoggedIn: boolean
  readonly mayFail: MayFail
}

export type ProcedureStep = {
  readonly number: number
  readonly title: string
  /** The heading above the step, in a free-form page. */
  readonly heading?: string | undefined
  /** The step's first line in the file, or `NO_LINE`. */
  readonly line: number
  /** The prose of the step, without its commands. */
  readonly text: string
  /** The step's shell block, or none for a manual step. `findProcedure` applies substitutions. */
  readonly blocks: readonly string[]
  /** The built-in actions that the block performs, in place of a step that is only prose. */
  readonly actions?: readonly Action[] | undefined
  /** The first line of the block in the file, if prose comes before it. */
  readonly blockLine?: number | undefined
  /** The block before substitution. Unset in a built-in procedure. */
  readonly written?: string | undefined
  /** The differences between the file and what runs, including skipped lines. */
  readonly substitutions?: readonly Substitution[] | undefined
  /** Where the step runs: node names, `down`, `leader` or `survivor`. Defaults to the operator's host. */
  readonly host?: string | undefined
  /** The first sentence after "Expected:", which `findDifference` checks. */
  readonly expected?: string | undefined
  readonly goOn?: Jump | undefined
  /** A jump after this step: "If it prints `replayed`, go back to step 3", or "go on with step 9". */
  readonly next?: Jump | undefined
  /** The assumed duration of a manual step. */
  readonly minutes?: number | undefined
  /** The lines that state `minutes`, in a free-form procedure. */
  readonly timeLines?: readonly number[] | undefined
  /** True for a manual step for which clients do not wait. */
  readonly isAfterRecovery?: boolean | undefined
  /** The user who runs the step, after a line such as `sudo -i`. Defaults to the login user. */
  readonly user?: string | undefined
  /** The line that opened the login shell of `user`, such as `su - vault`. */
  readonly accountShell?: { readonly line: number; readonly text: string } | undefined
  /** The line with which the operator has logged in to `host`, such as `ssh ops@vault-1`. */
  readonly login?: { readonly line: number; readonly text: string } | undefined
}

/**
 * A conditional jump: "Go on with step 14 when the first block printed `restored`". This condition
 * refers to the output of "Before you start", and is tested before the step that states it.
 */
export type Jump = { readonly step: number; readonly printed: string }

/**
 * A manual step in "Before you start", with the number 0: "Assemble the key holders. Manual step,
 * about 20 min." After "With a Shamir seal:", it applies only to that seal.
 */
type Preparation = { readonly step: ProcedureStep; readonly isOnlyForShamir: boolean }

/** Reads a page. @throws {WrongInput} if it cannot be read, or is past a limit */
export function readMarkdown(path: string): string {
  if (/\.(docx?|odt|pdf|rtf)$/i.test(path))
    throw new WrongInput(`${path} is a document of another format; convert it to Markdown`)
  return readFile(path, (text) => {
    // Manifests and scripts have their own limits.
    const isPage = !/\.(ya?ml|json)$/i.test(path) && !text.startsWith('#!')
    const { pageBytes } = INPUT_LIMITS
    if (isPage && Buffer.byteLength(text.replaceAll(EMBEDDED_IMAGE, '')) > pageBytes)
      throw new WrongInput(
        `the page is larger than ${formatBytes(pageBytes)}; give each procedure a page of its own`,
      )
    readPage(text)
    return text
  })
}

const EMBEDDED_IMAGE = /data:image\/[\w+.-]+;base64,[\w+/=]+/g

/** Returns a relative path for a file below the working directory, or else `path` unchanged. */
export function shortenPath(path: string): string {
  const short = relative('.', path)
  return short.startsWith('..') ? path : short
}

/** Whether a file has both headings of the built-in format. Many files have only "Procedure". */
export function isBuiltInFormat(markdown: string): boolean {
  const page = readPage(markdown)
  const before = findHeading(page, 'Before you start')
  return before !== -1 && findHeading(page.slice(before), 'Procedure') !== -1
}

/** Parses a file in the format of the built-in procedures. `lintProcedure` checks the result. */
export function readProcedure(path: string, markdown = readMarkdown(path)): Procedure {
  const page = readPage(markdown)
  const title = page.find(isPageHeading)?.lines.join(' ') ?? ''
  const before = findSectionBlocks(page, 'Before you start')
  const items = Map.groupBy(findSectionBlocks(page, 'Procedure'), ({ containers }) => containers[0])
  const steps: ProcedureStep[] = []
  for (const [item, content] of items) {
    if (item?.type !== 'numbered') continue
    // A second list may begin at 1 again. A step with a lower number would count as skipped.
    const number = Math.max(item.number ?? 1, (steps.at(-1)?.number ?? -1) + 1)
    steps.push(readStep({ ...item, number }, content))
  }
  return {
    path,
    folders: { root: dirname(path), start: dirname(path) },
    name: basename(path, extname(path)),
    origin: 'built-in',
    title,
    before: before.filter(isShellBlock).map(joinLines),
    goOn: findJump(extractProse(before, 0)),
    preparation: findPreparation(before),
    steps,
  }
}

function readStep({ number = 1, line }: Container, content: readonly PageBlock[]): ProcedureStep {
  const title = content[0] ? joinLines(content[0]) : ''
  const text = extractProse(content, 1)
  const shellBlocks = content.filter(isShellBlock)
  const blocks = shellBlocks.map(joinLines)
  const body = extractProse(content.slice(1), 1)
  return {
    number,
    title,
    line,
    text: body,
    blocks,
    blockLine: shellBlocks[0]?.line,
    expected: extractFirstSentence(EXPECTED.exec(text)?.[1]),
    goOn: findJump(text),
    next: findJump(text, AFTER_STEP),
    minutes: blocks.length > 0 ? undefined : readDuration(`${title}. ${body}`).minutes,
    ...(blocks.length === 0 &&
      /\bManual step after the recovery\b/.test(text) && { isAfterRecovery: true }),
  }
}

/** Also matches `**Expected:**` and `Expected output:`, so that no such sentence is skipped. */
const EXPECTED = /\b_*Expected(?: \w+)?[*_]*:[*_]* ?(.*)/i

const PREPARATION = /^(With a Shamir seal: )?([^.]+)\. (Manual step, about .*)/

function findPreparation(before: readonly PageBlock[]): Preparation | undefined {
  const paragraph = before.find((block) => PREPARATION.test(extractProse([block], 0)))
  if (paragraph === undefined) return undefined
  const [, condition, words = '', text = ''] = PREPARATION.exec(extractProse([paragraph], 0)) ?? []
  const title = words.replace(/^./, (letter) => letter.toUpperCase())
  return {
    step: {
      number: 0,
      title,
      line: paragraph.line,
      text,
      blocks: [],
      minutes: readDuration(`${title}. ${text}`).minutes,
    },
    isOnlyForShamir: condition !== undefined,
  }
}

/** A heading inside a list or a quote begins no section of the page. */
const isPageHeading = ({ type, containers }: PageBlock): boolean =>
  type === 'heading' && containers.length === 0

/** Returns the index of `## TEXT`, or -1. */
const findHeading = (page: readonly PageBlock[], text: string): number =>
  page.findIndex((block) => isPageHeading(block) && block.level === 2 && joinLines(block) === text)

/** Returns the blocks between `## TEXT` and the next heading of the same or a higher level. */
function findSectionBlocks(page: readonly PageBlock[], text: string): readonly PageBlock[] {
  const start = findHeading(page, text)
  if (start === -1) return []
  const rest = page.slice(start + 1)
  const end = rest.findIndex((block) => isPageHeading(block) && (block.level ?? 0) <= 2)
  return end === -1 ? rest : rest.slice(0, end)
}

const isShellBlock = ({ info = '', ambiguity }: PageBlock): boolean =>
  /^(sh|bash|shell)\b/.test(info) && ambiguity === undefined

const joinLines = ({ lines }: PageBlock): string => lines.join('\n')

/** Joins the paragraphs that are in exactly `depth` containers. A table is not prose. */
const extractProse = (blocks: readonly PageBlock[], depth: number): string =>
  blocks
    .filter(({ type, containers }) => type === 'paragraph' && containers.length === depth)
    .map(joinLines)
    .join('\n')
    .replaceAll(/^\|.*\|$\n?/gm, '')
    .replaceAll(/\s+/g, ' ')
    .trim()

const BEFORE_STEP = /Go on with step (?<step>\d+) when [\w ]+ printed `(?<printed>[^`]+)`/
const AFTER_STEP = /If it prints `(?<printed>[^`]+)`, go (?:on with|back to) step (?<step>\d+)/

function findJump(text: string, pattern = BEFORE_STEP): Jump | undefined {
  const { step, printed } = pattern.exec(text)?.groups ?? {}
  return printed === undefined ? undefined : { step: Number(step), printed }
}

function extractFirstSentence(text: string | undefined): string | undefined {
  const end = text?.replaceAll(/`[^`]*`/g, (code) => '_'.repeat(code.length)).search(/\.( |$)/)
  return end === -1 ? text : text?.slice(0, end)
}
