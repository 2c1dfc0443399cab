import { done, type Stub } from '../../cluster/stubs/stub.ts'

/** `bin/relay` reports each snapshot that the real CLI or curl has saved or restored. */
export const snapshot: Stub<readonly string[]> = {
  names: ['snapshot'],
  parse: (args) => args,
  async run([what, sha256 = '', lengthMs, where], { events }) {
    const to = events.clock.now()
    const type = what === 'save' ? 'snapshot' : 'restore'
    // A server on this host only shows what is in a backup.
    if (where === 'cluster') events.add({ type, from: to - Number(lengthMs), to, sha256 })
    return done()
  },
}
