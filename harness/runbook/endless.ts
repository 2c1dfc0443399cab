import { parse, readBash, type ShellCommand, unwrapCommand } from './bash.ts'

const FOLLOWS = /(^| )(-[a-z\d]*[fF]|--follow)/

/** For each program, the arguments that make it run until a person presses Ctrl-C. */
const ENDLESS: Readonly<Record<string, RegExp>> = {
  tail: FOLLOWS,
  journalctl: FOLLOWS,
  docker: /\blogs (.* )?(-f|--follow)\b/,
  kubectl: /\blogs (.* )?(-f|--follow)\b|\bget (.* )?(-w|--watch)\b|\bport-forward\b/,
  ping: /^(?!(.* )?-\w*[cw])/,
  watch: /^(?!(.* )?(-g|-e|--chgexit|--errexit))/,
  vault: /^(server|agent|monitor)\b(?!.*-(h|help|exit-after-auth|test-verify-only)\b)/,
  sleep: /^inf/,
}

/**
 * Returns the first command of a block that would run until the step times out. Commands in the
 * background, in a pipeline or under `timeout` are ignored.
 */
export const findEndless = (block: string): ShellCommand | undefined =>
  parse(block)
    .commands.filter(({ background, command }) => !background && command.type === 'Command')
    .flatMap(({ pos, end }) => readBash(block.slice(pos, end)).commands.slice(0, 1))
    .filter(({ text }) => !/\b(timeout|nohup)\b|[|&]/.test(text))
    .find((command) => [command, ...unwrapCommand(command)].some(isEndless))

const isEndless = ({ name, words }: ShellCommand): boolean =>
  ENDLESS[name === 'bao' ? 'vault' : name]?.test(words.join(' ')) === true
