import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { testCommand } from '../tests/runner/command.ts'
import { deadLinksIn } from '../tests/support/dead-links.ts'
import { loadProgram } from './cli/command-line.ts'
import { formatCommandPath } from './cli/strict.ts'
import { ProjectFile } from './project/schema.ts'

const ROOT = join(import.meta.dirname, '..')
// runbook/built-in.test.ts checks the runbook's templates after rendering them.
const files = globSync(['*.md', '{docs,source-documents}/**/*.md'], { cwd: ROOT })
const read = (file: string) => readFileSync(join(ROOT, file), 'utf8')

/** Returns the commands and the inline code of a page. In prose, "vault-drill" is no command. */
const readCode = (file: string) =>
  read(file)
    .match(/```sh\n[^`]*|^\$ .*|`[^`\n]+`/gm)
    ?.join('\n') ?? ''

/** Matches our command where a shell would run it, and captures its arguments. */
const COMMAND_LINE = /(?<=^|[`(]|[$|&] |npx )(?:\.\/drill|vault-drill) ([^`#|<)\n]+)/gm

test('each relative link has a target', () => {
  expect(files.flatMap((file) => deadLinksIn(join(ROOT, file)))).toEqual([])
})

test('each command line has only commands and options that exist', async () => {
  const program = (await loadProgram()).addCommand(testCommand())
  program.command('benchmark')
  const lines = files.flatMap((file) =>
    [...readCode(file).matchAll(COMMAND_LINE)].map(([line, args = '']) => ({ file, line, args })),
  )
  expect(lines.length).toBeGreaterThan(100)
  const wrong = lines.flatMap(({ file, line, args }) =>
    unknownWords(program, args.trim().split(/ +/)).map((word) => `${file}: ${line}: ${word}`),
  )
  expect(wrong).toEqual([])
})

function unknownWords(command: Command, words: readonly string[]): readonly string[] {
  const [first = '-', ...rest] = words
  if (command.commands.length > 0 && !/^[-…]/.test(first)) {
    const subcommand = command.commands.find((each) => each.name() === first)
    return subcommand === undefined ? [first] : unknownWords(subcommand, rest)
  }
  const known = ['--help', ...command.options.map(({ long }) => long)]
  return words.filter((word) => /^--\w/.test(word) && !known.includes(word))
}

test('each excerpt of a project file is valid', () => {
  const excerpts = files.flatMap((file) => [
    ...read(file).matchAll(/```yaml\n# vault-drill\.yaml\n(.*?)```/gs),
  ])
  expect(excerpts).not.toEqual([])
  for (const [, text = ''] of excerpts) {
    const { objectives, ...rest } = parse(text)
    const whole = { ...rest, objectives: { rto: '1h', rpo: '1h', ...objectives } }
    expect(ProjectFile.safeParse(whole).error?.message, text).toBeUndefined()
  }
})

test('docs/cli.md is up to date (vitest --update writes it)', async () => {
  const describe = (command: Command): readonly string[] => {
    if (command.commands.length > 0) return command.commands.flatMap(describe)
    let help = ''
    const writeOut = (text: string) => (help += text)
    command
      .configureOutput({ writeOut, getOutHelpWidth: () => 90, getOutHasColors: () => false })
      .outputHelp()
    return [
      `## ${formatCommandPath(command).replace('vault-drill ', '')}`,
      `\`\`\`text\n${help}\`\`\``,
    ]
  }
  const blocks = [
    '# Commands',
    '<!-- Generated from the help of each command. -->',
    ...describe(await loadProgram()),
  ]
  await expect(`${blocks.join('\n\n')}\n`).toMatchFileSnapshot('../docs/cli.md')
})
