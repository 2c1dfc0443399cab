import { expect, test } from 'vitest'
import { readProcedure } from './procedure.ts'
import { answerPrompts } from './prompts.ts'

const answer = (command: string) =>
  answerPrompts(
    readProcedure('a.md', `## Procedure\n\n1. Step\n\n   \`\`\`sh\n   ${command}\n   \`\`\`\n`),
  ).steps[0]

test.each([
  ['vault operator unseal', '"$(drill-value next-key-share)"'],
  ['vault operator unseal -address=$(check url $node)', '"$(drill-value next-key-share)"'],
  ['vault operator unseal -address=$transit_address', '"$(drill-value next-transit-key-share)"'],
  ["read -rsp 'New key share: ' share", '<<< "$(drill-value next-new-key-share)"'],
  ['vault login -token-only', '"$(drill-value root-token)"'],
])('the prompt of %j is answered with %s, and that is recorded', (written, typed) => {
  const executed = `${written} ${typed}`
  expect(answer(written)).toMatchObject({
    blocks: [executed],
    substitutions: [{ written, executed }],
  })
})

test.each([
  'vault operator unseal -migrate $key',
  'vault operator unseal -reset',
  'echo $key | vault operator unseal',
  "read -p 'Continue? ' answer",
])('%j stays as it is written', (command) => {
  expect(answer(command)?.blocks).toEqual([command])
})
