import { posix } from 'node:path'
import { z } from 'zod'
import {
  getHostRegion,
  listAllNodes,
  listRegionNodes,
  nameRegion,
  REGIONS,
  SECOND_REGION,
} from '../../../cluster/regions.ts'
import { readOptions, readVerb } from '../../../cluster/stubs/options.ts'
import {
  done,
  failed,
  type Place,
  type Response,
  Unsupported,
} from '../../../cluster/stubs/stub.ts'
import type { SiteNames } from '../../../spec/site-names.ts'
import type { HostContext, HostStub } from './context.ts'

/** Locks and parallelism change no result, because only one operator uses the state. */
const COMMON = {
  noColor: '-no-color',
  plain: '-compact-warnings',
  input: '-input=',
  lock: '-lock -lock-timeout=',
}
const PLANNING = {
  ...COMMON,
  parallelism: '-parallelism=',
  variable: '-var=',
  target: '-target=',
  replace: '-replace=',
  destroy: '-destroy',
}
const OPTIONS = {
  init: { ...COMMON, init: '-upgrade -reconfigure' },
  validate: COMMON,
  plan: { ...PLANNING, out: '-out=', detailed: '-detailed-exitcode' },
  apply: { ...PLANNING, approve: '-auto-approve' },
  destroy: { ...PLANNING, approve: '-auto-approve' },
  taint: COMMON,
  untaint: COMMON,
  state: {},
}
type Verb = keyof typeof OPTIONS

type Call = {
  readonly verb: Verb
  readonly folder: string
  /** The nodes that `-target`, `taint` or `untaint` selects. */
  readonly targets: readonly string[] | undefined
  readonly replaced: readonly string[]
  readonly destroys: boolean
  /** An argument names the second region, as in `-var region=us-west-2`. */
  readonly namesSecondRegion: boolean
  /** The file of `plan -out=FILE` or `apply FILE`. */
  readonly file: string | undefined
  readonly asks: boolean
  readonly hasColor: boolean
  readonly hasDetailedExitCode: boolean
}

/** `serial` increases with each apply that changes a host, which makes earlier plans stale. */
const terraformState = () => ({ serial: 0, tainted: new Set<string>() })

/** A saved Terraform plan. A node in both `create` and `destroy` is replaced. */
const Plan = z.object({
  serial: z.int(),
  create: z.array(z.string()),
  destroy: z.array(z.string()),
})
type Plan = z.infer<typeof Plan>

/** Imitates Terraform, with one resource per node at `site.terraform-address`. */
export const terraform: HostStub<Call> = {
  names: ['terraform', 'tofu'],
  parse(args, place, program) {
    // Terraform treats `--name` like `-name`.
    const words = args.map((arg) => arg.replace(/^--(?=\w)/, '-'))
    const global = readOptions(program, words, { folder: '-chdir=' }, 'operand')
    const [word, ...rest] = global.operands
    const verb = readVerb(program, word, Object.keys(OPTIONS) as Verb[])
    const { options, operands } = readOptions<string>(`${program} ${verb}`, rest, OPTIONS[verb])
    const isTaint = verb === 'taint' || verb === 'untaint'
    if (verb === 'state') readVerb(`${program} state`, operands.join(' '), ['list'])
    else if (isTaint ? operands.length !== 1 : operands.length > (verb === 'apply' ? 1 : 0)) {
      throw new Unsupported(`"${[program, verb, ...operands].join(' ')}" is not supported`)
    }
    const file = verb === 'apply' ? operands[0] : options.out?.at(-1)
    const asks = /^(apply|destroy)$/.test(verb) && file === undefined && !options.approve
    const lacksInput = place.lacksInput || options.input?.at(-1) === 'false'
    if (asks && lacksInput) throw createApprovalError(`${program} ${verb}`)
    checkVariables(options.variable ?? [], place)
    const isSaved = verb === 'apply' && file !== undefined
    const namesHosts = options.target ?? options.replace
    if (isSaved && (namesHosts || options.variable || options.destroy)) {
      throw new Unsupported(`"${program} apply" takes no planning options beside a saved plan`)
    }
    if (global.options.folder && /^(plan|apply|destroy)$/.test(verb) && !isSaved && !namesHosts) {
      throw new Unsupported(
        `the sandbox reads no .tf files, so it cannot tell whether the folder of -chdir has Vault's hosts; name them with -target`,
      )
    }
    return {
      verb,
      folder: global.options.folder?.at(-1) ?? '.',
      targets: isTaint
        ? operands.map((each) => resolveResource(each, place))
        : options.target?.flatMap((each) => resolveTargetOption(each, place)),
      replaced: options.replace?.map((each) => resolveResource(each, place)) ?? [],
      destroys: verb === 'destroy' || 'destroy' in options,
      namesSecondRegion: args.some((arg) => arg.includes(nameRegion(SECOND_REGION, place.site))),
      file,
      asks,
      hasColor: !options.noColor,
      hasDetailedExitCode: 'detailed' in options,
    }
  },
  readsInput: ({ asks }) => asks && 'line',
  async run(call, context) {
    switch (call.verb) {
      case 'init':
        return done('Terraform has been successfully initialized!\n')
      case 'validate':
        return done('Success! The configuration is valid.\n')
      case 'state': {
        const { names, nodes } = context.cluster
        return done(nodes.map((node) => `${formatResourceAddress(node, names)}\n`).join(''))
      }
      case 'taint':
      case 'untaint':
        return taint(call, context)
      default:
        return planAndApply(call, context)
    }
  },
}

/** The only variable whose effect the sandbox can know is a region. */
function checkVariables(variables: readonly string[], { site }: Place): void {
  const regions = REGIONS.map((each) => nameRegion(each, site))
  const word = variables.find(
    (each) => !regions.includes(/^(?:aws_)?region=(.*)/.exec(each)?.[1] ?? ''),
  )
  if (word === undefined) return
  const [name] = word.split('=')
  throw new Unsupported(
    `the sandbox reads no .tf files, so it cannot apply the variable ${name}; -var may only set region to ${regions.join(' or ')}`,
    { word },
  )
}

const createApprovalError = (command: string): Unsupported =>
  new Unsupported(`"${command}" asks for a "yes"; it needs -auto-approve or a saved plan`, {
    word: command,
  })

const formatResourceAddress = (node: string, site: SiteNames): string =>
  site.terraformAddress
    .replace('{host}', node)
    .replace('{index}', String(listAllNodes(site).indexOf(node)))

/** Returns the node with this resource address. @throws {Unsupported} if there is none */
function resolveResource(address: string, { site }: Place): string {
  const node = listAllNodes(site).find((each) => formatResourceAddress(each, site) === address)
  if (node !== undefined) return node
  const known = site.hosts.map((each) => formatResourceAddress(each, site)).join(', ')
  const host = site.hosts.find((each) => address.includes(each))
  const pattern =
    host === undefined ? address.replace(/\[\d\]/, '[{index}]') : address.replace(host, '{host}')
  const isOther = pattern !== address && pattern !== site.terraformAddress
  throw new Unsupported(`Terraform has no resource ${address} here, only ${known}`, {
    word: address,
    declaration: isOther ? `site:\n  terraform-address: '${pattern}'` : undefined,
  })
}

/** Returns the nodes that a `-target` selects: one instance, or a whole resource or module. */
function resolveTargetOption(address: string, place: Place): readonly string[] {
  const { terraformAddress, hosts } = place.site
  const isWhole = ['.', '['].some((next) => terraformAddress.startsWith(address + next))
  return isWhole ? hosts : [resolveResource(address, place)]
}

async function taint({ verb, targets }: Call, { cluster, state }: HostContext): Promise<Response> {
  const [node = ''] = targets ?? []
  const address = formatResourceAddress(node, cluster.names)
  const { tainted } = state(terraformState)
  if (verb === 'taint') tainted.add(node)
  else if (!tainted.delete(node)) return failed('Error: Resource instance is not tainted', 1)
  const what = verb === 'taint' ? 'marked as tainted' : 'successfully untainted'
  return done(`Resource instance ${address} has been ${what}.\n`)
}

async function planAndApply(call: Call, context: HostContext): Promise<Response> {
  const { cluster, shell, cwd, input, state } = context
  const path = call.file && posix.resolve(cwd, call.folder, call.file)
  const isSaved = call.verb === 'apply' && path !== undefined
  const plan = isSaved ? await loadPlan(path, context) : await makePlan(call, context)
  if (plan === undefined) return failed(`Error: Failed to load "${call.file}" as a plan file`, 1)
  if (plan.serial !== state(terraformState).serial) return failed('Error: Saved plan is stale', 1)
  const nodes = [...new Set([...plan.create, ...plan.destroy])]
  for (const node of nodes) {
    if (!(await cluster.isPartitioned(node))) continue
    return failed(
      `Error: the API of EC2 in ${nameRegion(getHostRegion(node), cluster.names)} does not respond`,
      1,
    )
  }
  const text = isSaved ? '' : describePlan(plan, call, cluster.names)
  if (call.verb === 'plan') {
    if (path !== undefined) await shell.put([{ path, content: JSON.stringify(plan) }])
    return done(text, call.hasDetailedExitCode && nodes.length > 0 ? 2 : 0)
  }
  if (call.asks && nodes.length > 0) {
    if (input.length === 0) throw createApprovalError(`terraform ${call.verb}`)
    if (String(input).trim() !== 'yes') return done(`${text}Apply cancelled.\n`, 1)
  }
  await apply(plan, context)
  const destroyed = `${plan.destroy.length} destroyed.\n`
  return done(
    call.verb === 'destroy'
      ? `${text}Destroy complete! Resources: ${destroyed}`
      : `${text}Apply complete! Resources: ${plan.create.length} added, 0 changed, ${destroyed}`,
  )
}

async function loadPlan(path: string, { shell }: HostContext): Promise<Plan | undefined> {
  const content = (await shell.has(path)) ? await shell.read(path) : undefined
  try {
    return Plan.parse(JSON.parse(String(content)))
  } catch {
    return undefined // the file is missing, or is not a plan
  }
}

/**
 * Plans which hosts to create and destroy. Without `-target`, the plan covers one region: the
 * second if the call names it or replaces a host there, and otherwise the first.
 */
async function makePlan(call: Call, { cluster, state }: HostContext): Promise<Plan> {
  const { serial, tainted } = state(terraformState)
  const replaced = [...call.replaced, ...tainted]
  const isWest =
    (call.namesSecondRegion && cluster.data.options.secondRegion) ||
    replaced.some((node) => getHostRegion(node) === SECOND_REGION)
  const region = isWest ? listRegionNodes(SECOND_REGION, cluster.names) : cluster.nodes
  const scope = [...new Set(call.targets ?? region)]
  const missing = scope.find((node) => !cluster.allNodes.includes(node))
  if (missing !== undefined) throw new Unsupported(`this cluster has no host ${missing}`)
  const there = await Promise.all(scope.map(cluster.machine.exists))
  const existing = scope.filter((_, i) => there[i])
  if (call.destroys) return { serial, create: [], destroy: existing }
  const destroy = existing.filter((node) => replaced.includes(node))
  return { serial, create: scope.filter((node, i) => !there[i] || destroy.includes(node)), destroy }
}

function describePlan({ create, destroy }: Plan, { hasColor }: Call, site: SiteNames): string {
  const changes = [...new Set([...create, ...destroy])].map((node) => {
    const onlyCreated = destroy.includes(node) ? 'replaced, as requested' : 'created'
    const what = create.includes(node) ? onlyCreated : 'destroyed'
    return `  # ${formatResourceAddress(node, site)} will be ${what}\n`
  })
  if (changes.length === 0) return 'No changes. Your infrastructure matches the configuration.\n'
  // Terraform prints colours even into a pipe.
  const title = hasColor ? '\x1b[1mPlan:\x1b[0m' : 'Plan:'
  return `${changes.join('')}${title} ${create.length} to add, 0 to change, ${destroy.length} to destroy.\n`
}

async function apply(
  { create, destroy }: Plan,
  { cluster, events, state }: HostContext,
): Promise<void> {
  const known = state(terraformState)
  const machine = cluster.machine
  const gone = destroy.filter((node) => !create.includes(node))
  await Promise.all([
    ...gone.map((node) => machine.destroy(node)),
    ...create.map((node) => machine.provide(node)),
  ])
  if (create.length > 0) events.add({ type: 'provisioned', nodes: create })
  for (const node of [...create, ...destroy]) known.tainted.delete(node)
  if (create.length + destroy.length > 0) known.serial += 1
}
