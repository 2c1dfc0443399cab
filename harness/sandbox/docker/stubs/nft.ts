import { BIN } from '../../../cluster/shell.ts'
import { failed, Unsupported } from '../../../cluster/stubs/stub.ts'
import { seconds } from '../../../lib/time.ts'
import type { HostStub } from './context.ts'

type Call =
  | { readonly verb: 'real'; readonly args: readonly string[] }
  | { readonly verb: 'create' }
  | { readonly verb: 'delete'; readonly table: string }

const NAME = 'vault_temporary_\\d+'
const MATCH = 'ip [sd]addr [\\d.]+ |oif lo |tcp [sd]port \\d+ |meta l4proto tcp '
const RULE = `meta skgid [1-9]\\d* (?:${MATCH})*(?:accept|drop|reject with tcp reset); `
const TABLE = new RegExp(
  `^create table inet (${NAME}) \\{ flags owner; \\}; (add chain inet \\1 output \\{ type filter hook output priority raw; (?:${RULE})+\\})\\n$`,
)

const ONLY_ISOLATION =
  'on the operator\'s host, "nft" installs only the table with which recover-secrets isolates its server'

/**
 * Reads the table of `runbook/bin/temporary-server`.
 * @returns its name, and the commands that create it without an owner, or replace one that a killed run has left
 * @throws {Unsupported} for any other text, such as a rule that redirects packets
 */
export function readIsolation(text: string): { readonly table: string; readonly commands: string } {
  const [, table, chain] = TABLE.exec(text) ?? []
  if (table === undefined) throw new Unsupported(ONLY_ISOLATION)
  const verbs = ['add', 'delete', 'add'].map((verb) => `${verb} table inet ${table}`)
  return { table, commands: `${[...verbs, chain].join('\n')}\n` }
}

/**
 * Installs a real table that filters the packets of one group. The operator's host lacks NET_ADMIN,
 * with which a procedure could add a route out of the sandbox. So another container installs the
 * table in the same network namespace, and deletes it when the input of `nft` ends.
 */
export const nft: HostStub<Call> = {
  names: ['nft'],
  parse(args, { host }) {
    if (host !== 'operator') return { verb: 'real', args }
    if (args.join(' ') === '--interactive') return { verb: 'create' }
    const [, table] = new RegExp(`^delete table inet (${NAME})$`).exec(args.join(' ')) ?? []
    if (table === undefined) throw new Unsupported(ONLY_ISOLATION)
    return { verb: 'delete', table }
  },
  readsInput: ({ verb }) => verb === 'create' && 'line',
  async run(call, { cluster, input, uid }) {
    if (call.verb === 'real') return { exec: ['/usr/sbin/nft', ...call.args] }
    if (uid !== 0) return failed('Operation not permitted (you must be root)', 1)
    const apply = async (commands: string) =>
      (await cluster.rootShell('operator')).exec(['nft', '-f', '-'], {
        input: commands,
        withinMs: seconds(30),
      })
    if (call.verb === 'delete') return apply(`delete table inet ${call.table}\n`)
    const { table, commands } = readIsolation(String(input))
    const { exitCode, output } = await apply(commands)
    if (exitCode !== 0) return failed(output, exitCode)
    return { exec: ['sh', '-c', `cat > /dev/null; exec ${BIN}/nft delete table inet ${table}`] }
  },
}
