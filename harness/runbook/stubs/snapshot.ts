import { done, type Stub } from '../../cluster/stubs/stub.ts'

/**
 * Records each snapshot that the real CLI or curl has saved or restored. `bin/relay` asks for `now`
 * before and after the command, because its own clock may differ and hashing takes seconds.
 */
export const snapshot: Stub<readonly string[]> = {
  names: ['snapshot'],
  parse: (args) => args,
  async run([what, sha256 = '', from, to, where], { events }) {
    if (what === 'now') return done(String(events.clock.now()))
    const type = what === 'save' ? 'snapshot' : 'restore'
    // Ignore a temporary local server, which a procedure starts only to inspect a backup.
    if (where === 'cluster') events.add({ type, from: Number(from), to: Number(to), sha256 })
    return done()
  },
}
