import { existsSync, writeFileSync } from 'node:fs'
import { Command } from 'commander'
import { generateRounds } from '../drill/scenario/random.ts'
import { count } from '../lib/count.ts'
import { readUserText } from '../lib/read-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { print } from './print.ts'
import { parseCount } from './run-options.ts'

export const exploreCommand = (): Command =>
  new Command('explore')
    .option('--rounds <n>', 'how many scenarios; each takes about a minute', parseCount(1000), 10)
    .option('--seed <text>', 'the same seed gives the same faults', 'a')
    .action(explore)

function explore({ seed, rounds }: { readonly seed: string; readonly rounds: number }): void {
  if (!/^[\w-]+$/.test(seed)) throw new WrongInput('--seed may have only letters, digits, - and _')
  const file = `explore-${seed}.scenario.ts`
  const code = generateRounds(seed, rounds)
  if (existsSync(file) && readUserText(file) !== code) {
    throw new WrongInput(
      `${file} exists already with other contents; remove it, or choose another --seed`,
    )
  }
  writeFileSync(file, code)
  print(`wrote ${file}, with ${count(rounds, 'round')}`, `to run them: vault-drill run ./${file}`)
}
