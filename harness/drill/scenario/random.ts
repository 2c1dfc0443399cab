/** Generates the source code of scenarios with random incidents, from the public API alone. */

import { choose } from '../../lib/choose.ts'

/** Faults that vault-drill can heal, and that every container engine supports. */
const ON_ONE_NODE = ['kill', 'stop', 'isolated', 'partition', 'oneWay'] as const
const OF_LEADER = [
  'stepDown()',
  'seal()',
  "clientsCut('leader')",
  "packetLoss('leader', 30)",
] as const
const LENGTHS = ['200ms', '1s', '3s', '12s'] as const
const INCIDENTS = 3

/** Returns a scenario file with one scenario for each round. The same seed gives the same rounds. */
export function generateRounds(seed: string, rounds: number): string {
  const scenarios = Array.from({ length: rounds }, (_, i) => [
    `  ${i + 1}: scenario('Random faults, round ${i + 1}', {`,
    "    objectives: [rto('2min'), noLostWrites()],",
    '    steps: [',
    ...Array.from({ length: INCIDENTS }, (_, n) => `      ${drawIncident(`${seed} ${i} ${n}`)},`),
    '    ],',
    '  }),',
  ])
  const body = scenarios.flat().join('\n')
  const names = [...new Set(body.match(/\w+(?=\()/g))].sort()
  return `import { ${names.join(', ')} } from 'vault-drill'\n\nexport default {\n${body}\n}\n`
}

/** Most cluster bugs need a change of the leader while another node is in trouble. */
function drawIncident(seed: string): string {
  const onNode = (role: string) => `${choose(seed, role, ON_ONE_NODE)}('${role}')`
  const leader = choose(seed, 'kind', [onNode('leader'), choose(seed, 'other', OF_LEADER)])
  const faults = choose(seed, 'shape', [
    leader,
    onNode('standby'),
    `[${onNode('standby')}, ${onNode('leader')}]`,
  ])
  return `incident(${faults}, { lasts: '${choose(seed, 'length', LENGTHS)}' })`
}
