import { stripVTControlCharacters } from 'node:util'
import { runCommandLine } from '../../harness/cli/command-line.ts'

type Called = { readonly stdout: string; readonly stderr: string; readonly status: number }

/**
 * Runs `vault-drill ARGS` in this process, which saves the 0.4 s that Node needs to load the harness.
 * Output comes without colours. Only one call may run at a time. Start a real process to test
 * signals, terminals, standard input or `cli.ts` itself.
 * @param env changes the environment during the call; `undefined` removes a variable
 */
export async function callDrill(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<Called> {
  using undo = new DisposableStack()
  const { argv, env: before } = process
  const saved = { ...before }
  undo.defer(() => {
    process.argv = argv
    process.exitCode = undefined
    setEnvironment(saved)
  })
  process.argv = [...argv.slice(0, 2), ...args]
  setEnvironment({ ...saved, ...env })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) keepListeners(process, signal, undo)
  const stdout = capture(process.stdout, undo)
  const stderr = capture(process.stderr, undo)
  await runCommandLine()
  return { stdout: stdout(), stderr: stderr(), status: Number(process.exitCode ?? 0) }
}

/** In place: `os.homedir()` does not see an object that is assigned to `process.env`. */
function setEnvironment(env: NodeJS.ProcessEnv): void {
  for (const name of Object.keys({ ...process.env, ...env })) {
    if (env[name] === undefined) delete process.env[name]
    else process.env[name] = env[name]
  }
}

/** `createStopSignal` changes listeners for the rest of the process. */
function keepListeners(emitter: NodeJS.EventEmitter, event: string, undo: DisposableStack): void {
  const listeners = emitter.rawListeners(event) as (() => void)[]
  undo.defer(() => {
    emitter.removeAllListeners(event)
    for (const listener of listeners) emitter.on(event, listener)
  })
}

function capture(stream: NodeJS.WriteStream, undo: DisposableStack): () => string {
  const { write } = stream
  undo.defer(() => {
    stream.write = write
  })
  keepListeners(stream, 'error', undo)
  let text = ''
  stream.write = (chunk) => {
    text += chunk
    return true
  }
  return () => stripVTControlCharacters(text)
}
