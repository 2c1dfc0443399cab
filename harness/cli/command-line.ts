import { Command, CommanderError } from 'commander'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { readPackageVersion } from '../lib/package-version.ts'
import { say } from '../lib/say.ts'
import { addExamples } from './examples.ts'
import { strict } from './strict.ts'

type Commands = Readonly<Record<string, () => Promise<Command>>>

const HIDDEN = 'Hidden'

/** The commands, grouped by their heading in the help. Each is imported only when needed. */
const GROUPS: Readonly<Record<string, Commands>> = {
  'Set up': {
    init: async () => (await import('./init.ts')).initCommand(),
    doctor: async () => (await import('./doctor.ts')).doctorCommand(),
  },
  Test: {
    list: async () => (await import('./list.ts')).listCommand(),
    run: async () => (await import('./run.ts')).runCommand(),
    snapshot: async () => (await import('./snapshot.ts')).snapshotCommand(),
    runbook: async () => (await import('./runbook.ts')).runbookCommand(),
    watch: async () => (await import('./watch.ts')).watchCommand(),
    explore: async () => (await import('./explore.ts')).exploreCommand(),
  },
  Results: {
    report: async () => (await import('./report.ts')).reportCommand(),
    history: async () => (await import('./history.ts')).historyCommand(),
    evidence: async () => (await import('./evidence.ts')).evidenceCommand(),
  },
  Sandbox: {
    up: async () => (await import('./up.ts')).upCommand(),
    status: async () => (await import('./status.ts')).statusCommand(),
    inject: async () => (await import('./inject.ts')).injectCommand(),
    heal: async () => (await import('./inject.ts')).healCommand(),
    shell: async () => (await import('./sandbox.ts')).shellCommand(),
    down: async () => (await import('./sandbox.ts')).downCommand(),
  },
  [HIDDEN]: {
    images: async () => (await import('./images.ts')).imagesCommand(),
  },
}

const DESCRIPTION = `Disaster recovery testing for HashiCorp Vault and OpenBao.
It starts a real Raft cluster, injects a failure, runs your runbook, and measures RTO, RPO and failover time.`

/**
 * Builds the command tree.
 * @param only the name of the one command to load; `--version` loads none, and any other text all
 */
export async function loadProgram(only = ''): Promise<Command> {
  const program = new Command('vault-drill')
    .description(DESCRIPTION)
    .version(readPackageVersion())
    .enablePositionalOptions() // `run --version` must not print the version of vault-drill
    .helpCommand(false)
    .configureHelp({ subcommandTerm: (command) => command.name() })
  const all = Object.entries(GROUPS).flatMap(([heading, commands]) =>
    Object.entries(commands).map(([name, load]) => ({ heading, name, load })),
  )
  const named = all.filter(({ name }) => name === only)
  for (const { heading, load } of named.length > 0 || ['--version', '-V'].includes(only)
    ? named
    : all) {
    program.addCommand((await load()).helpGroup(`${heading}:`), { hidden: heading === HIDDEN })
  }
  addExamples(program)
  return strict(program)
}

/** Runs the command in `process.argv`. Prints errors, and sets `process.exitCode`. */
export async function runCommandLine(): Promise<void> {
  const given = process.argv.slice(2)
  const args = given[0] === 'help' ? [...given.slice(1), '--help'] : given
  try {
    await (await loadProgram(args[0])).parseAsync(args, { from: 'user' })
  } catch (error) {
    const { exitCode = 10 } = error as { exitCode?: number }
    // Commander has printed the help or the version.
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : 64
    else {
      // Reword Node's "EACCES: permission denied, open 'FILE'" as "FILE: permission denied".
      const message = getErrorMessage(error).replace(/^E[A-Z]+: (.+), \w+ '(.+)'$/, '$2: $1')
      say(`${isBug(error) ? (error as Error).stack : message}`)
      process.exitCode = exitCode
    }
  }
}
