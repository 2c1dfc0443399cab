import { HostUnreachable } from '../../cluster/shell.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { hours } from '../../lib/time.ts'
import { until } from '../../lib/until.ts'
import type { Ssh } from './ssh.ts'
import type { LiveSession } from './types.ts'

/** The unit `vault-drill` on one host. When it ends, systemd undoes the faults there. */
export type Guard = {
  /** Returns when the host has undone its faults, or the connection is lost. Idempotent. */
  end(): Promise<void>
}

/**
 * Starts a host's guard, and sends it a heartbeat each second. If the guard ends early, the drill
 * stops.
 * @throws {HostUnreachable} if the guard does not start, such as when another drill holds the unit
 */
export async function startGuard(ssh: Ssh, session: LiveSession): Promise<Guard> {
  const { node } = ssh.settings
  const title = `vault-drill ${session.data.run}`
  const child = ssh.open('guard', title, Math.ceil(session.longestMs / 1000), ...session.faults)
  let output = ''
  let errors = ''
  let successor: Promise<Guard | undefined> | undefined
  const ended = new AbortController()
  const armed = Promise.withResolvers<void>()
  const closed = new Promise((resolve) => child.on('close', resolve))
  child.on('error', (error) => armed.reject(error))
  child.stderr.on('data', (text) => (errors += text))
  child.stdout.on('data', (text) => {
    output += text
    if (output.includes('armed')) armed.resolve()
  })
  void closed.then(() => {
    const why = /already (exists|loaded)/.test(errors)
      ? 'another drill runs there'
      : markForeign(errors.trim())
    armed.reject(new HostUnreachable(`${node}: ${why || 'the unit vault-drill did not start'}`))
  })
  const tooLate = setTimeout(() => child.kill(), 30_000)
  await armed.promise.finally(() => clearTimeout(tooLate))
  const heartbeat = setInterval(() => child.stdin.write('\n'), 1000)
  void closed.then(() => {
    clearInterval(heartbeat)
    if (ended.signal.aborted) return
    const unit = `the unit vault-drill on ${node}`
    if (output.includes('stopped-by-person')) session.stop.byPerson(`somebody has stopped ${unit}`)
    else session.stop.automatically(`${unit} has ended, or its connection is lost`)
    if (session.stop.signal.aborted) return
    // The repair continues, so restart the guard, with no faults allowed. The guard locks out other
    // drills, and lets the owner end the repair with `systemctl stop vault-drill`.
    const restart = () => startGuard(ssh, { ...session, faults: [] })
    const wait = { withinMs: hours(24), everyMs: 2000, signal: ended.signal }
    successor = until(`${unit} runs again`, restart, wait).catch(() => undefined)
  })
  return {
    async end() {
      ended.abort()
      clearInterval(heartbeat)
      child.stdin.end()
      await closed
      await (await successor)?.end()
    },
  }
}
