import { Command } from 'commander'
import { exitWhenIdle } from '../../harness/lib/exit.ts'
import { say } from '../../harness/lib/say.ts'
import { WrongInput } from '../../harness/lib/wrong-input.ts'
import { testCommand } from './command.ts'

try {
  await new Command('./drill').addCommand(testCommand()).parseAsync()
} catch (error) {
  if (!(error instanceof WrongInput)) throw error
  say(error.message)
  process.exitCode = error.exitCode
}
exitWhenIdle()
