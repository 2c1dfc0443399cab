import { Command, Option } from 'commander'
import { runCommand } from './run.ts'
import { strict } from './strict.ts'

/** Runs the same incident twice: the player repairs it first, then vault-drill does, for comparison. */
export const gamedayCommand = (): Command =>
  new Command('gameday')
    .description('practise an incident: diagnose and repair a hidden fault')
    .argument(
      '[options...]',
      'options of vault-drill run, such as --seed, --product and --operator',
    )
    .addOption(
      new Option('--level <n>', '1: one fault; 2: two at once; 3: misleading symptoms')
        .choices(['1', '2', '3'])
        .default('1'),
    )
    .allowUnknownOption()
    .action(async (options: readonly string[], { level }: { readonly level: string }) => {
      const scenarios = [`gameday:level-${level}`, `gameday:level-${level}-automated`]
      await strict(runCommand()).parseAsync([...scenarios, ...options], { from: 'user' })
    })
