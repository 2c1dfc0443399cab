import { STEP_LIMIT_MS } from '../../../cluster/shell.ts'
import { failed } from '../../../cluster/stubs/stub.ts'
import type { Stub } from './context.ts'

/** Runs the real `psql` in the database's container, with the procedure's arguments. */
export const psql: Stub<readonly string[]> = {
  names: ['psql'],
  parse: (args) => args,
  readsInput: () => true,
  async run(args, { cluster, input }) {
    const { database } = cluster.can
    if (database === undefined) return failed('psql: command not found', 127)
    const options = { withinMs: 2 * STEP_LIMIT_MS, input, encoding: 'latin1' } as const
    return database.shell.exec(['psql', ...args], options)
  },
}
