import { autoUnsealOf } from '../../cluster/vault/user-config.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Project } from '../../project/project.ts'
import { runbookOf } from '../../runbook/user-runbook.ts'
import type { ClusterOptions, Seal, UserConfig } from '../../verdict/record/plan.ts'
import type { Scenario } from '../scenario.ts'
import { proceduresOf } from './procedures.ts'

/** Built-in procedures that do not work with every seal. */
const SEAL_OF_PROCEDURE: Readonly<Record<string, readonly Seal[]>> = {
  'migrate-seal': ['awskms', 'shamir'],
  'renew-seal-token': ['transit'],
  'restore-key': ['awskms'],
  'rotate-kms-key': ['awskms'],
  'unseal-transit': ['transit'],
}

const TITLES = {
  awskms: 'KMS auto-unseal',
  shamir: 'a Shamir seal',
  transit: 'a transit seal',
} as const

/**
 * Why a scenario cannot run with the seal that the project declares, as the end of a sentence that begins
 * with its name. `undefined`: it can, or the project declares no seal.
 */
export function whySealDoesNotFit(scenario: Scenario, project: Project): string | undefined {
  const { seal } = project.server
  if (seal === undefined) return undefined
  const yours = `your servers have ${TITLES[seal]} (${project.placeOf(['server', 'seal'])})`
  const needed = scenario.cluster?.seal ?? seal
  if (needed !== seal) return `needs ${TITLES[needed]}, and ${yours}`
  const { procedures } = runbookOf(project)
  const unfit = Object.keys(proceduresOf(scenario)).find(
    (name) => !Object.hasOwn(procedures, name) && SEAL_OF_PROCEDURE[name]?.includes(seal) === false,
  )
  if (unfit === undefined) return undefined
  const fitting = SEAL_OF_PROCEDURE[unfit]?.map((each) => TITLES[each]).join(' or ')
  return `runs the built-in procedure ${unfit}, which needs ${fitting}, and ${yours}. Add your own to runbook.procedures: "${unfit}: FILE.md"`
}

/**
 * The seal of a cluster: the project's, or else the one that a scenario needs. `awskms` is left out,
 * because it is the default and equal options share a cluster.
 * @throws {WrongInput} for key shares that the seal does not have
 */
export function sealOptionsOf(
  { server, placeOf }: Project,
  needed?: Seal,
): Pick<ClusterOptions, 'seal' | 'keyShares'> {
  const { seal = needed ?? 'awskms', 'key-shares': shares, 'key-threshold': threshold } = server
  if ((shares ?? threshold) === undefined) return seal === 'awskms' ? {} : { seal }
  const place = placeOf(['server', shares === undefined ? 'key-threshold' : 'key-shares'])
  if (server.seal !== 'shamir') throw new WrongInput(`${place}: this needs "seal: shamir"`)
  if (shares === undefined || threshold === undefined) {
    throw new WrongInput(`${place}: set both key-shares and key-threshold`)
  }
  if (threshold > shares || (threshold === 1 && shares > 1)) {
    const range = shares === 1 ? '1' : `2 to ${shares}`
    throw new WrongInput(`${place}: with key-shares: ${shares}, key-threshold must be ${range}`)
  }
  return { seal: 'shamir', keyShares: { shares, threshold } }
}

/**
 * The project with the seal of its configuration: key shares without a seal stanza. The sandbox has
 * no other auto-unseal than transit and awskms, so awskms replaces the others, and the run lists that.
 * @throws {WrongInput} when `server.seal` says otherwise
 */
export function withSealOf(config: UserConfig | undefined, project: Project): Project {
  if (config === undefined) return project
  const stanza = autoUnsealOf(config)
  const autoUnseal = stanza?.labels[0] === 'transit' ? 'transit' : 'awskms'
  const seal = stanza === undefined ? 'shamir' : autoUnseal
  const place = stanza ? `${config.file}:${stanza.line}` : `${config.file} has no seal stanza`
  const { server, placeOf } = project
  if (server.seal === seal) return project
  if (server.seal !== undefined) {
    throw new WrongInput(
      `${placeOf(['server', 'seal'])}: it is ${server.seal}, but your servers have ${TITLES[seal]} (${place}); correct one of them, or remove this key`,
    )
  }
  return {
    ...project,
    server: { ...server, seal },
    placeOf: (keys) => (keys.join('.') === 'server.seal' ? place : placeOf(keys)),
  }
}
