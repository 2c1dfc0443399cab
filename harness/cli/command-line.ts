import { Command, CommanderError } from 'commander'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { readPackageVersion } from '../lib/package-version.ts'
import { say } from '../lib/say.ts'
import { addExamples } from './examples.ts'
import { strict } from './strict.ts'

type Entry = {
  /** The command's line in the first help. It is also its description, unless it has a longer one. */
  readonly summary: string
  readonly load: (subcommand: string) => Promise<Command>
}

const HIDDEN = 'Hidden'

/** The commands, grouped by their heading in the help. Each is imported only when needed. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, Entry>>>> = {
  'Set up': {
    init: {
      summary: 'write vault-drill.yaml: your Vault, your RTO and RPO',
      load: async () => (await import('./init.ts')).initCommand(),
    },
    doctor: {
      summary: 'test this host with a real cluster and four faults',
      load: async () => (await import('./doctor.ts')).doctorCommand(),
    },
  },
  Test: {
    list: {
      summary: 'list scenarios and suites, or faults',
      load: async () => (await import('./list.ts')).listCommand(),
    },
    run: {
      summary: 'inject a failure, run the runbook, and check the objectives',
      load: async () => (await import('./run.ts')).runCommand(),
    },
    snapshot: {
      summary: 'restore, measure or inspect your Raft snapshots',
      load: async (only) => (await import('./snapshot.ts')).snapshotCommand(only),
    },
    runbook: {
      summary: 'import, list, show and run the procedures of the runbook',
      load: async () => (await import('./runbook.ts')).runbookCommand(),
    },
    watch: {
      summary: 'measure a drill by hand, on the sandbox or on your own cluster',
      load: async () => (await import('./watch.ts')).watchCommand(),
    },
    explore: {
      summary: 'chaos testing: write scenarios with random faults',
      load: async () => (await import('./explore.ts')).exploreCommand(),
    },
  },
  Results: {
    report: {
      summary: 'judge a run again, and write or open its reports',
      load: async () => (await import('./report.ts')).reportCommand(),
    },
    history: {
      summary: 'show trends, regressions and flaky scenarios',
      load: async () => (await import('./history.ts')).historyCommand(),
    },
    evidence: {
      summary: 'sign, collect and verify runs, and write the audit report',
      load: async () => (await import('./evidence.ts')).evidenceCommand(),
    },
  },
  Sandbox: {
    up: {
      summary: 'start a sandbox cluster, which stays until "down"',
      load: async () => (await import('./up.ts')).upCommand(),
    },
    status: {
      summary: 'say whether the sandbox serves, and show its nodes and active faults',
      load: async () => (await import('./status.ts')).statusCommand(),
    },
    inject: {
      summary: 'inject a fault',
      load: async () => (await import('./inject.ts')).injectCommand(),
    },
    heal: {
      summary: 'undo all active faults',
      load: async () => (await import('./inject.ts')).healCommand(),
    },
    shell: {
      summary: "open a shell on the operator's host, or run one command there",
      load: async () => (await import('./sandbox.ts')).shellCommand(),
    },
    down: {
      summary: 'remove the sandbox cluster',
      load: async () => (await import('./sandbox.ts')).downCommand(),
    },
  },
  [HIDDEN]: {
    images: {
      summary: 'list, pull or build the container images',
      load: async () => (await import('./images.ts')).imagesCommand(),
    },
  },
}

const OWN_OPTIONS = ['--help', '-h', '--version', '-V']

const DESCRIPTION = `Disaster recovery testing for HashiCorp Vault and OpenBao.
It starts a real Raft cluster, injects a failure, runs your runbook, and measures RTO, RPO and failover time.`

/**
 * Builds the command tree.
 * @param only the name of the one command to load. The help and the version need none. Any other
 *   text loads all, so that an error can suggest their subcommands.
 */
export async function loadProgram(only = '', subcommand = ''): Promise<Command> {
  const program = new Command('vault-drill')
    .description(DESCRIPTION)
    .version(readPackageVersion())
    .enablePositionalOptions() // `run --version` must not print the version of vault-drill
    .helpCommand(false)
    .configureHelp({ subcommandTerm: (command) => command.name() })
  const all = Object.entries(GROUPS).flatMap(([heading, commands]) =>
    Object.entries(commands).map(([name, entry]) => ({ heading, name, ...entry })),
  )
  const named = all.filter(({ name }) => name === only)
  for (const { heading, name, summary, load } of named.length > 0 ? named : all) {
    const command = OWN_OPTIONS.includes(only) ? new Command(name) : await load(subcommand)
    command.summary(summary).description(command.description() || summary)
    program.addCommand(command.helpGroup(`${heading}:`), { hidden: heading === HIDDEN })
  }
  addExamples(program)
  return strict(program)
}

/** Runs the command in `process.argv`. Prints errors, and sets `process.exitCode`. */
export async function runCommandLine(): Promise<void> {
  const given = process.argv.slice(2)
  const args = given[0] === 'help' ? [...given.slice(1), '--help'] : given
  try {
    await (await loadProgram(args[0] ?? '--help', args[1])).parseAsync(args, { from: 'user' })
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
