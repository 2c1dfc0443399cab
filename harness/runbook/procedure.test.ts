import { expect, test } from 'vitest'
import { lintProcedure } from './lint.ts'
import { readProcedure } from './procedure.ts'

const procedure = (procedure: string) =>
  readProcedure(
    'runbook/example.md',
    `# Example

## Before you start

Go on with step 3 when the first block printed \`done\`.

\`\`\`sh
node=vault-1
\`\`\`

## Procedure

${procedure}

## If it fails

1. This is no step.
`,
  )

const block = (text: string) => `\n\n   \`\`\`sh\n   ${text.replaceAll('\n', '\n   ')}\n   \`\`\``

test('the steps of a second list continue the numbers of the first', () => {
  const { steps } = procedure('### Stop\n\n1. One\n2. Two\n\n### Start\n\n1. Three\n2. Four')
  expect(steps.map(({ number }) => number)).toEqual([1, 2, 3, 4])
})

test('a title with the word "Procedure" does not turn other lists into steps', () => {
  const markdown = `# Backup Procedure
## Before you start
## Procedure
1. Save it
## If it fails
1. Wipe it`
  const { steps } = readProcedure('backup.md', markdown)
  expect(steps.map(({ title }) => title)).toEqual(['Save it'])
})

test('a procedure is read with its steps, lines, blocks and jumps', () => {
  const { name, title, before, goOn, steps } = procedure(`1. Decide it

   Somebody decides, 2 min.

2. Start the node${block('on $node \\\n  start\n\n1. no step')}

   Expected: \`active.service\`. More about it: \`inactive\`. Go on with step 4 when it printed \`begun\`.`)
  expect({ name, title, before, goOn }).toEqual({
    name: 'example',
    title: 'Example',
    before: ['node=vault-1'],
    goOn: { step: 3, printed: 'done' },
  })
  expect(steps).toMatchObject([
    { number: 1, title: 'Decide it', line: 13, blocks: [], minutes: 2 },
    {
      number: 2,
      title: 'Start the node',
      line: 17,
      blocks: ['on $node \\\n  start\n\n1. no step'],
      expected: '`active.service`',
      goOn: { step: 4, printed: 'begun' },
      minutes: undefined,
    },
  ])
})

test.each([
  ['nothing to do', 'Just text.', 'example.md: there is no numbered step below "## Procedure"'],
  [
    'two blocks',
    `1. A${block('true')}${block('true')}`,
    'the step has 2 blocks; put each block in its own step',
  ],
  ['a manual step without a duration', '1. A', 'a manual step needs a duration, such as "2 min"'],
  [
    'an expectation in words only',
    `1. A${block('true')}\n\n   Expected: all is well.`,
    '"Expected: all is well" cannot be checked',
  ],
  ...['**Expected:**', '**Expected**:', '_Expected output:_', 'expected:'].map((label) => [
    `an expectation in words after ${label}`,
    `1. A${block('true')}\n\n   ${label} all is well.`,
    '"Expected: all is well" cannot be checked',
  ]),
  ['a variable that is never set', `1. A${block('echo "$nod"')}`, 'step 1: no block sets $nod'],
  [
    'a variable that only a skipped step sets',
    `1. A${block('x=1')}\n\n2. B${block('echo')}\n\n3. C${block('echo $x')}`,
    'step 3: no block sets $x when `done` leads to step 3',
  ],
  ['a block that bash cannot read', `1. A${block('if true')}`, 'Bash syntax error: line'],
  ['ssh without -n', `1. A${block('ssh vault-1 uptime')}`, 'write ssh -n'],
  ['a log that is followed', `1. A${block('tail -f audit.log')}`, 'it never ends'],
])('%s is a problem', (_, steps, problem) => {
  expect(lintProcedure(procedure(steps)).join('\n')).toContain(problem)
})

test('what bash, jq, awk and ssh understand is no problem', () => {
  const text = `for each in 1 2; do echo "$each \${unset:-x} $(jq -r '.a | "\\($v)"' f) \\$x"; done # it's $fine
while read -r first second; do echo "$first$second"; done < file
ssh -n -o ConnectTimeout=5 "$node" 'echo $remote'; echo a | ssh "$node" cat; ssh "$node" cat < file
terraform -chdir=x apply saved.plan; local_name() { local one two=2; echo "$one$two $1 $HOME"; }`
  expect(lintProcedure(procedure(`1. A${block(text)}\n\n   Expected: \`1\`.`))).toEqual([])
})
