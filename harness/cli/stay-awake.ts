import { spawn } from 'node:child_process'

/** Keeps an idle Mac, and its Docker VM, from sleeping during a run. */
export function stayAwake(): void {
  if (process.platform !== 'darwin') return
  const options = { detached: true, stdio: 'ignore' } as const
  const program = spawn('caffeinate', ['-i', '-w', String(process.pid)], options)
  program.on('error', () => {}) // the run also works without caffeinate
  program.unref()
}
