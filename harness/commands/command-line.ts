import { readFileSync } from 'node:fs'
import module from 'node:module' // as a whole: an old Node lacks findPackageJSON
import { Command, CommanderError } from 'commander'
import { isBug, messageOf } from '../lib/until.ts'
import { strict } from './strict.ts'

/** The commands. Each is loaded only when it is called. */
const VERBS: Readonly<Record<string, () => Promise<Command>>> = {
  run: async () => (await import('./run.ts')).runCommand(),
  gameday: async () => (await import('./gameday.ts')).gamedayCommand(),
  explore: async () => (await import('./explore.ts')).exploreCommand(),
  list: async () => (await import('./list.ts')).listCommand(),
  report: async () => (await import('./report.ts')).reportCommand(),
  history: async () => (await import('./history.ts')).historyCommand(),
  judge: async () => (await import('./judge.ts')).judgeCommand(),
  sign: async () => (await import('./sign.ts')).signCommand(),
  verify: async () => (await import('./verify.ts')).verifyCommand(),
  snapshot: async () => (await import('./snapshot.ts')).snapshotCommand(),
  rehearse: async () => (await import('./rehearse.ts')).rehearseCommand(),
  up: async () => (await import('./up.ts')).upCommand(),
  status: async () => (await import('./status.ts')).statusCommand(),
  inject: async () => (await import('./inject.ts')).injectCommand(),
  heal: async () => (await import('./inject.ts')).healCommand(),
  perform: async () => (await import('./perform.ts')).performCommand(),
  shell: async () => (await import('./sandbox.ts')).shellCommand(),
  down: async () => (await import('./sandbox.ts')).downCommand(),
  doctor: async () => (await import('./doctor.ts')).doctorCommand(),
  images: async () => (await import('./images.ts')).imagesCommand(),
  test: async () => (await import('./test.ts')).testCommand(),
}

/** Runs the command in `process.argv`. It prints errors, and sets `process.exitCode`. */
export async function runCommandLine(): Promise<void> {
  const ownPackage = module.findPackageJSON(import.meta.url)
  const program = new Command('./drill')
    .version(ownPackage ? JSON.parse(readFileSync(ownPackage, 'utf8')).version : 'unknown')
    .enablePositionalOptions() // "run" has an option of this name, too
    .description(
      'Breaks a real Vault cluster, types your runbook until it works again, and says how long that took and what was lost.',
    )
    .exitOverride()
  const [verb = ''] = process.argv.slice(2)
  const wanted = verb in VERBS ? [verb] : Object.keys(VERBS)
  try {
    for (const name of wanted) program.addCommand(strict((await VERBS[name]?.()) as Command))
    await program.parseAsync()
  } catch (error) {
    const { exitCode = 10 } = error as { exitCode?: number }
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : 64
    else {
      // Of a file, Node says: EACCES: permission denied, open 'run.json'
      const message = messageOf(error).replace(/^E[A-Z]+: (.+), \w+ '(.+)'$/, '$2: $1')
      process.stderr.write(`${isBug(error) ? (error as Error).stack : message}\n`)
      process.exitCode = exitCode
    }
  }
}
