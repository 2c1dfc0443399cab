import { done, type Stub } from '../../cluster/stubs/stub.ts'

/**
 * `bin/relay` reports each snapshot that the real CLI or curl has saved or restored. It asks for
 * `now` before and after the command: its host may have another clock, and the hash takes seconds.
 */
export const snapshot: Stub<readonly string[]> = {
  names: ['snapshot'],
  parse: (args) => args,
  async run([what, sha256 = '', from, to, where], { events }) {
    if (what === 'now') return done(String(events.clock.now()))
    const type = what === 'save' ? 'snapshot' : 'restore'
    // A server on this host only shows what is in a backup.
    if (where === 'cluster') events.add({ type, from: Number(from), to: Number(to), sha256 })
    return done()
  },
}
