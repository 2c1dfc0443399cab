import { PATH, type Shell, STEP_LIMIT_MS } from '../cluster/shell.ts'
import { HOME } from '../lib/files.ts'

const SETUP = '/opt/drill/shell.sh'
const ENVIRONMENT = `. ~/.bashrc
[ -n "$VAULT_ADDR" ] || export VAULT_ADDR=$VAULT_PUBLIC_ADDR
[ -n "$VAULT_CACERT" ] || [ ! -e "$VAULT_CA_FILE" ] || export VAULT_CACERT=$VAULT_CA_FILE`

/** Opens an interactive shell on the operator's host in this terminal, and returns when it ends. */
export async function openShell(shell: Shell): Promise<void> {
  const { stdin, stdout } = process
  await shell.put([{ path: SETUP, content: ENVIRONMENT }])
  const { stream, ...tty } = await shell.openTty(['bash', '--rcfile', SETUP, '-i'], {
    cwd: HOME,
    env: { PATH, TERM: process.env.TERM ?? 'xterm' },
  })
  const resize = () => tty.resize(stdout.columns ?? 80, stdout.rows ?? 24)
  const forward = (keys: Buffer) => stream.write(keys)
  const leave = () => stream.write('exit\r') // after the last line of a pipe
  resize()
  stdout.on('resize', resize)
  stdin.setRawMode?.(true)
  stdin.on('data', forward).on('end', leave)
  stream.on('data', (text) => stdout.write(text))
  await new Promise((resolve) => stream.on('end', resolve))
  stdin.off('data', forward).off('end', leave).pause()
  stdin.setRawMode?.(false)
  stdout.off('resize', resize)
}

/** Runs one command in the environment of `openShell`. `output` includes standard error. */
export const runInShell = (shell: Shell, command: readonly string[]) =>
  shell.exec(['bash', '-c', `${ENVIRONMENT}\ncd ${HOME}\n"$@"`, 'bash', ...command], {
    withinMs: STEP_LIMIT_MS,
  })
