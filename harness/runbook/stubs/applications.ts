import { readOptions, readVerb } from '../../cluster/stubs/options.ts'
import { done, failed, type Stub } from '../../cluster/stubs/stub.ts'

const VERBS = ['deploy', 'restart'] as const
type Verb = (typeof VERBS)[number]

/** The actions that a procedure can take on an application. Each affects all of its instances. */
export type Deployments = { readonly names: readonly string[] } & {
  readonly [Key in Verb]: (name: string) => Promise<void>
}

/** Creates the stub state that holds the run's applications, if there are any. */
export const createDeploymentState = (): { deployments?: Deployments | undefined } => ({})

/** `drill-app deploy|restart [NAME…]` stands in for the team's deployment tool. */
export const drillApp: Stub<{ readonly verb: Verb; readonly names: readonly string[] }> = {
  names: ['drill-app'],
  parse(args) {
    const [verb, ...names] = readOptions('drill-app', args, {}).operands
    return { verb: readVerb('drill-app', verb, VERBS), names }
  },
  async run({ verb, names }, { state }) {
    const { deployments } = state(createDeploymentState)
    if (deployments === undefined) return done('this drill has no applications\n')
    const known = deployments.names
    const unknown = names.find((name) => !known.includes(name))
    if (unknown !== undefined) {
      return failed(`drill-app: this drill has no "${unknown}", only ${known.join(', ')}`, 1)
    }
    const chosen = names.length > 0 ? [...new Set(names)] : known
    for (const name of chosen) await deployments[verb](name)
    return done(chosen.map((name) => `${name}: ${verb}ed\n`).join(''))
  },
}
