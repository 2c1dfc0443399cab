import type { Shell } from '../cluster/shell.ts'
import { HOME } from '../lib/files.ts'
import { quoted } from '../lib/quoted.ts'
import type { Procedure, Step } from './procedure.ts'
import { masked, type Substitution } from './substitutions.ts'

/** What the shell of a user's procedure starts with. Nothing is refreshed after `init` or a restore. */

/** The address of the site, or on a node its own, and the CA certificate. */
const DEFAULTS = `export VAULT_ADDR="\${VAULT_ADDR:-$VAULT_PUBLIC_ADDR}"
[ ! -e "$VAULT_CA_FILE" ] || export VAULT_CACERT="$VAULT_CA_FILE"
cd ~/runbook`

const LOGIN = { kind: 'login', written: '~/.vault-token', executed: 'root-token' } as const

type ShellPlace = {
  readonly isOperator: boolean
  /** `drill-secret` exists. In a snapshot test it does not, and the shell has the test's token. */
  readonly hasSafe: boolean
  /** `sudo -i` has opened it, so nobody logs in to Vault again. */
  readonly isAfterSudo?: boolean
  /** It is on one of the user's hosts, which has its own token and folders. */
  readonly isReal?: boolean
}

/** The commands that a new shell runs first. `undefined` for a built-in procedure. */
export function beginUserShell(
  { shell, isFreeForm, secrets = [] }: Procedure,
  { isOperator, hasSafe, isAfterSudo, isReal }: ShellPlace,
): Pick<Step, 'blocks' | 'substitutions'> | undefined {
  if (shell === undefined) return undefined
  const logsIn = isFreeForm && shell.isLoggedIn && isOperator && hasSafe && !isAfterSudo
  const variables = Object.entries(shell.environment).filter(([, value]) => {
    return hasSafe || !value.includes('drill-secret')
  })
  const asWord = (value: string) =>
    secrets.some((secret) => secret.reveal() === value) || !/[$`]/.test(value)
      ? quoted(value)
      : `"${value}"`
  const commands = [
    ...(isFreeForm && !isReal ? [DEFAULTS] : []),
    ...(isFreeForm && !isReal && !isOperator ? ['rm -f ~/.vault-token'] : []),
    ...(logsIn ? ['(umask 077; printf %s "$(drill-secret root-token)" > ~/.vault-token)'] : []),
    ...variables.map(([name, value]) => `export ${name}=${asWord(value)}`),
  ]
  if (commands.length === 0) return undefined
  const substitutions = [
    ...(logsIn ? [LOGIN] : []),
    ...variables.map(([written, executed]) => ({ kind: 'variable' as const, written, executed })),
  ]
  return { blocks: [commands.join('\n')], substitutions }
}

/** The substitutions of a procedure that runs to its end, and the failures that it may have. */
export function plannedSubstitutions(procedure: Procedure): readonly Substitution[] {
  const { steps, shell, openingSubstitutions = [], secrets } = procedure
  return [
    ...(beginUserShell(procedure, { isOperator: true, hasSafe: true })?.substitutions ?? []),
    ...openingSubstitutions,
    ...steps.flatMap(({ substitutions = [] }) => substitutions),
    ...Object.entries(shell?.mayFail ?? {}).map(([written, statuses]) => {
      return { kind: 'failure' as const, written, executed: statuses.join(' or ') }
    }),
  ].map((each) => masked(each, secrets))
}

/** Takes the token of the built-in runbook away from the operator's host, until it is disposed. */
export async function hideOnCallToken(shell: Shell): Promise<AsyncDisposable> {
  const [token, hidden] = [`${HOME}/.vault-token`, `${HOME}/.drill-token`]
  // After a run that was killed, it is still hidden.
  await shell.script(
    `[ -e ${hidden} ] || [ ! -e ${token} ] || mv ${token} ${hidden}; rm -f ${token}`,
  )
  return {
    async [Symbol.asyncDispose]() {
      // A run that is stopped removes the host. `openOperator` replaces a missing token.
      await shell.script(`[ ! -e ${hidden} ] || mv ${hidden} ${token}`).catch(() => {})
    },
  }
}
