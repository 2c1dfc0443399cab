import { Command } from 'commander'
import { needsContainers } from '../driver/cases.ts'
import { CHECKOUT } from '../support/checkout.ts'

const HELP = `
By default, the projects check, unit and e2e run. On every commit, CI also runs tools and
integration, which need root and more programs. --all adds these, and contract and cases.
The exit code is 1 if a test failed, and 2 if a test has not run on this commit.

Examples:
  ./drill test tools integration
  ./drill test watch/ controls/slow-election scenarios/leader-crash
  ./drill test --all --shard 1/8
  ./drill test --all --resume`

/** The command `./drill test`, which only a checkout has. */
export const testCommand = (): Command =>
  new Command('test')
    .description('run the tests of vault-drill itself')
    .argument('[filter...]', "a project, or a part of a test file's path or of a case's name")
    .option('--all', 'run all projects, without the cases that run on demand; this takes hours')
    .option('--shard <i/n>', 'run only this share of the tests')
    .option('--resume', 'keep the results in reports/tests, except failures on other commits')
    .addHelpText('after', HELP)
    .action(async (filters: readonly string[], options) => {
      process.chdir(CHECKOUT)
      const { ALL_CASES } = await import('../driver/all-cases.ts')
      const { runTests } = await import('./run-tests.ts')
      process.exitCode = await runTests({ ...options, filters }, ALL_CASES.filter(needsContainers))
    })
