import { readOptions } from '../../cluster/stubs/options.ts'
import { type Nested, type Place, type Stub, Unsupported } from '../../cluster/stubs/stub.ts'

/** `sudo` and `su` are the real programs. Their calls are read only to check what they run. */

const SUDO = {
  user: '-u --user=',
  group: '-g --group=',
  shell: '-i --login -s --shell',
  query: '-v --validate -l --list -k --reset-timestamp -K',
  other: '-E --preserve-env -H --set-home -n --non-interactive -S --stdin -b --background',
}

export const sudo: Stub<Nested | undefined> = {
  names: ['sudo'],
  parse(args, place) {
    // Drop the optional value of `--preserve-env`, so that it parses as a flag.
    const words = args.map((arg) => arg.replace(/^(--preserve-env)=.*/, '$1'))
    const { options, operands } = readOptions('sudo', words, SUDO, 'operand')
    if (options.query) return undefined
    const start = operands.findIndex((word) => !/^\w+=/.test(word))
    const command = start === -1 ? [] : operands.slice(start)
    const isShell = command.length === 0 || /^(ba)?sh( -l| -i)?$/.test(command.join(' '))
    if (isShell) refuseInteractive('sudo', options.user?.at(-1), place)
    return { command }
  },
  nested: (call) => call,
}

const SU = {
  command: '-c --command=',
  shell: '-s --shell=',
  other: '-l --login -m -p --preserve-environment',
}

export const su: Stub<Nested> = {
  names: ['su'],
  parse(args, place) {
    const { options, operands } = readOptions('su', args, SU)
    const [user, ...words] = operands.filter((word) => word !== '-')
    const command = options.command?.at(-1) ?? words
    if (command.length === 0) refuseInteractive('su', user, place)
    return { command }
  },
  nested: (call) => call,
}

/** Refuses an interactive shell: without a terminal, it exits before the following lines run. */
function refuseInteractive(program: string, user = 'root', place: Place): void {
  const isRoot = place.host === 'operator' || place.site.login === 'root'
  if (!place.lacksInput || (user === 'root' && isRoot)) return
  throw new Unsupported(
    `"${program}" without a command opens an interactive shell of ${user}, and the following lines would not run in it`,
    { word: program, ...(user === 'root' && { declaration: 'site:\n  login: root' }) },
  )
}
