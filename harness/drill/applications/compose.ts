/** Parses the Compose keys that affect how a client behaves. Docker Compose itself is not used. */

import { existsSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { parseEnv } from 'node:util'
import parseDuration from 'parse-duration'
import { z } from 'zod'
import { INPUT_LIMITS } from '../../lib/input-limits.ts'
import { readUserText } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { type KeyPath, readYamlFile } from '../../project/yaml-file.ts'
import type { Replacement } from '../../spec/replacement.ts'
import type { InCompose } from '../../verdict/record/applications.ts'
import { CHECK_TIMEOUT_MS, getInheritedVariables } from './instance.ts'

/** A service, with its variables interpolated. Paths are relative to the folder of its file. */
export type AppService = ReturnType<typeof readService>

/** `source` is a path if `isPath` is true, and a volume name otherwise. */
export type AppMount = ReturnType<typeof readMount>

type Variables = Readonly<Record<string, string | undefined>>

const Scalar = z.union([z.string(), z.number(), z.boolean()]).transform(String)
const Words = z.union([z.string(), z.array(Scalar)])
const Condition = z.enum(['service_started', 'service_healthy', 'service_completed_successfully'])

const A_DURATION = 'expected a duration such as 10s or 1m30s'
const Duration = z
  .string(A_DURATION)
  .regex(/^(\d+(\.\d+)?(ms|s|m|h))+$/, A_DURATION)
  .transform((text) => parseDuration(text) ?? 0)

const Healthcheck = z.looseObject({
  test: Words.optional(),
  disable: z.boolean().optional(),
  timeout: Duration.optional(),
  start_period: Duration.optional(),
})

const LongMount = z.looseObject({
  type: z.string().optional(),
  source: z.string().optional(),
  target: z.string(),
  read_only: z.boolean().optional(),
})

const WrittenService = z.looseObject({
  image: z.string().optional(),
  entrypoint: Words.optional(),
  command: Words.optional(),
  user: Scalar.optional(),
  working_dir: z.string().optional(),
  restart: z
    .string()
    .regex(/^(no|always|unless-stopped|on-failure(:\d+)?)$/, 'expected a policy such as always')
    .optional(),
  env_file: z.union([z.string(), z.array(z.string())]).optional(),
  environment: z.union([z.array(z.string()), z.record(z.string(), Scalar.optional())]).optional(),
  volumes: z.array(z.union([z.string(), LongMount])).optional(),
  depends_on: z
    .union([z.array(z.string()), z.record(z.string(), z.looseObject({ condition: Condition }))])
    .optional(),
  healthcheck: Healthcheck.optional(),
})
type WrittenService = z.infer<typeof WrittenService>

const ComposeFile = z.looseObject({ services: z.record(z.string(), WrittenService) })

/**
 * Reads the services of an application, and lists the keys that the drill ignores.
 * @param given the drill's variables for interpolation, such as `VAULT_ADDR`
 * @throws {WrongInput} with the file, the line and a hint
 */
export function readCompose({ compose, services: wanted }: InCompose, given: Variables) {
  const { value, citeKey, findLine } = readYamlFile(compose, ComposeFile)
  const names = wanted ?? Object.keys(value.services)
  const dotEnv = join(dirname(compose), '.env')
  const ofFile = existsSync(dotEnv) ? parseEnv(readUserText(dotEnv)) : {}
  const variables = { ...ofFile, ...getInheritedVariables(), ...given }
  const read = names.map((name) => {
    const written = value.services[name]
    if (written === undefined) {
      const all = Object.keys(value.services).join(', ')
      throw new WrongInput(
        `${citeKey(['services'])}: there is no service "${name}"; the file has: ${all}`,
      )
    }
    const place = (...keys: KeyPath) => citeKey(['services', name, ...keys])
    const leftOut = findLeftOut(written, names).map((keys): Replacement => {
      const path = ['services', name, ...keys]
      const about = { file: compose, line: findLine(path), setting: path.join('.') }
      return { ...about, written: keys.join('.'), reason: 'compose' }
    })
    return { service: readService(name, written, { place, variables, names }), leftOut }
  })
  const services = read.map(({ service }) => service)
  if (services.every(({ check }) => check === undefined)) {
    throw new WrongInput(
      `${citeKey(['services'])}: no service has a health check. Add a check that fails when the service cannot use Vault: healthcheck: { test: COMMAND }`,
    )
  }
  checkMounts(services)
  checkDependencies(services)
  return { services, leftOut: read.flatMap(({ leftOut }) => leftOut) }
}

function findLeftOut(written: WrittenService, running: readonly string[]) {
  const listUnknownKeys = (object: object, { shape }: { readonly shape: object }) =>
    Object.keys(object).filter((key) => !(key in shape))
  const absent = Object.keys(readDependencies(written)).filter((name) => !running.includes(name))
  const ofMounts = (written.volumes ?? []).flatMap((mount, i) => {
    if (typeof mount === 'string') return []
    // Any other type, such as tmpfs, is treated as a volume.
    const ofType = ['bind', 'volume'].includes(mount.type ?? 'volume') ? [] : ['type']
    return [...ofType, ...listUnknownKeys(mount, LongMount)].map((key) => ['volumes', i, key])
  })
  return [
    ...listUnknownKeys(written, WrittenService).map((key) => [key]),
    ...listUnknownKeys(written.healthcheck ?? {}, Healthcheck).map((key) => ['healthcheck', key]),
    ...ofMounts,
    ...absent.map((name) => ['depends_on', name]),
  ]
}

const readDependencies = ({ depends_on = [] }: WrittenService): Record<string, string> =>
  Object.fromEntries(
    Array.isArray(depends_on)
      ? depends_on.map((name) => [name, 'service_started'])
      : Object.entries(depends_on).map(([name, { condition }]) => [name, condition]),
  )

type Context = {
  readonly place: (...keys: KeyPath) => string
  readonly variables: Variables
  /** The names of the services that the drill runs. */
  readonly names: readonly string[]
}

function readService(name: string, written: WrittenService, context: Context) {
  const { place, variables, names } = context
  const { image, user, working_dir, env_file = [], volumes = [], healthcheck = {} } = written
  if (image === undefined) {
    throw new WrongInput(
      `${place()}: vault-drill does not build images. Build this service's image, and name it in "image"`,
    )
  }
  const textAt = (text: string, ...keys: KeyPath) => interpolate(text, variables, place(...keys))
  const wordsAt = (key: 'entrypoint' | 'command') => {
    const words = written[key]
    if (typeof words === 'string') return splitWords(textAt(words, key))
    return words?.map((word) => textAt(word, key))
  }
  const test = readHealthCommand(healthcheck, place('healthcheck', 'test'))
  const running = Object.entries(readDependencies(written)).filter(([each]) => names.includes(each))
  return {
    name,
    place: place(),
    image: textAt(image, 'image'),
    entrypoint: wordsAt('entrypoint'),
    command: wordsAt('command'),
    user: user && textAt(user, 'user'),
    workingDir: working_dir && textAt(working_dir, 'working_dir'),
    restart: written.restart ?? 'no',
    envFiles: [env_file].flat().map((path) => posix.normalize(textAt(path, 'env_file'))),
    environment: readEnvironment(written, context),
    mounts: volumes.map((volume, i) =>
      readMount(volume, `${name}-${i}`, (text) => textAt(text, 'volumes', i), place('volumes', i)),
    ),
    dependsOn: Object.fromEntries(running),
    check: test && {
      command: test.map((word) => textAt(word, 'healthcheck', 'test')),
      withinMs: healthcheck.timeout ?? CHECK_TIMEOUT_MS,
    },
    startPeriodMs: healthcheck.start_period ?? 0,
  }
}

/** `$$`, `$NAME`, `${NAME}`, and `${NAME:-default}` or `${NAME:?message}`, with or without the colon. */
const VARIABLE = /\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:(:?)([-?])([^${}]*))?\}|\{)/g

/**
 * Expands variables. An unset variable is an error, unlike in Compose, because an empty value could
 * make a health check pass by accident.
 */
function interpolate(text: string, variables: Variables, place: string): string {
  return text.replace(VARIABLE, (whole, plain, braced, colon, operator, fallback) => {
    if (whole === '$$') return '$'
    const name = plain ?? braced
    if (name === undefined)
      throw new WrongInput(
        `${place}: this form of \${…} is not supported; write \${NAME} or \${NAME:-DEFAULT}`,
      )
    const value = colon ? variables[name] || undefined : variables[name]
    if (value !== undefined) return value
    if (operator === '-') return fallback
    throw new WrongInput(
      `${place}: the variable ${name} is ${variables[name] === '' ? 'empty' : 'not set'}. Set it, or write $$${name} if the container's shell should expand it`,
    )
  })
}

const WORD = /(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+/gs
const QUOTED = /\\(.)|"((?:[^"\\]|\\.)*)"|'([^']*)'/gs

/** Splits a command into words as Compose does: quotes are honoured, and nothing is expanded. */
const splitWords = (text: string): readonly string[] =>
  (text.match(WORD) ?? []).map((word) =>
    word.replace(QUOTED, (_, escaped, double, single) => {
      return escaped ?? single ?? double.replace(/\\(.)/gs, '$1')
    }),
  )

function readHealthCommand({ test, disable }: z.infer<typeof Healthcheck>, place: string) {
  const [form, ...words] = typeof test === 'string' ? ['CMD-SHELL', test] : (test ?? ['NONE'])
  if (disable || form === 'NONE') return undefined
  if (form === 'CMD-SHELL' && words.length > 0) return ['/bin/sh', '-c', ...words]
  if (form === 'CMD' && words.length > 0) return words
  throw new WrongInput(
    `${place}: expected a string, or a list of CMD or CMD-SHELL followed by the command`,
  )
}

/** Reads `environment`. A variable without a value is inherited from the drill, if set there. */
function readEnvironment({ environment = {} }: WrittenService, { place, variables }: Context) {
  const pairs = Array.isArray(environment)
    ? environment.map((line) => line.split(/=(.*)/s))
    : Object.entries(environment)
  const set = pairs.flatMap(([name = '', text]) => {
    const value =
      text === undefined
        ? variables[name]
        : interpolate(text, variables, place('environment', name))
    return value === undefined ? [] : [[name, value] as const]
  })
  return Object.fromEntries(set)
}

/** @param anonymous the name for a volume without a source */
function readMount(
  written: string | z.infer<typeof LongMount>,
  anonymous: string,
  expand: (text: string) => string,
  place: string,
) {
  const parts =
    typeof written === 'string'
      ? expand(written).split(':')
      : [written.source ?? anonymous, written.target, written.read_only ? 'ro' : ''].map(expand)
  const [named = '', target = '', mode = ''] = parts.length === 1 ? [anonymous, ...parts] : parts
  const source = posix.normalize(named).replace(/(?<=.)\/$/, '')
  if (/^([/~]|\.\.(\/|$))/.test(source)) {
    throw new WrongInput(
      `${place}: ${named} is not a relative path inside the folder of the Compose file. Only such paths can be mounted`,
    )
  }
  const isPath = named.startsWith('.') || (typeof written !== 'string' && written.type === 'bind')
  return { source, isPath, target, isReadOnly: /\bro\b/.test(mode) }
}

/**
 * Rejects a bind mount that lies inside another service's bind mount. Each mount becomes a separate
 * volume, so the services would not see each other's changes.
 */
function checkMounts(services: readonly AppService[]): void {
  const all = services.flatMap(({ name, place, mounts }) =>
    mounts.filter(({ isPath }) => isPath).map(({ source }) => ({ name, place, source })),
  )
  const bySource = Map.groupBy(all, ({ source }) => source)
  for (const { name, place, source } of all) {
    const parents = [...source.matchAll(/\//g)].map(({ index }) => source.slice(0, index))
    const outer = (source === '.' ? [] : ['.', ...parents])
      .flatMap((folder) => bySource.get(folder) ?? [])
      .find((each) => each.name !== name)
    if (outer === undefined) continue
    throw new WrongInput(
      `${place}: this service mounts "${source}", and the service ${outer.name} mounts the enclosing folder "${outer.source}". The two services must mount the same folder, or folders that do not overlap`,
    )
  }
}

/** Whether a relative path is inside a folder. */
export const isBelow = (path: string, folder: string): boolean =>
  path !== folder && (folder === '.' || path.startsWith(`${folder}/`))

function checkDependencies(services: readonly AppService[]): void {
  const byName = new Map(services.map((service) => [service.name, service]))
  // A second visit of each shared dependency would take exponential time.
  const checked = new Set<string>()
  const visit = ({ name, place, dependsOn }: AppService, above: readonly string[]): void => {
    if (above.includes(name))
      throw new WrongInput(
        `${place}: this service depends on itself (${[...above.slice(above.indexOf(name)), name].join(' → ')}); correct depends_on`,
      )
    if (checked.has(name)) return
    if (above.length > INPUT_LIMITS.nesting)
      throw new WrongInput(
        `${place}: depends_on is nested more than ${INPUT_LIMITS.nesting} levels deep`,
      )
    for (const other of Object.keys(dependsOn).flatMap((each) => byName.get(each) ?? [])) {
      if (dependsOn[other.name] === 'service_healthy' && other.check === undefined) {
        throw new WrongInput(
          `${other.place}: ${name} waits for this service's health check, which is not defined; add a "healthcheck"`,
        )
      }
      visit(other, [...above, name])
    }
    checked.add(name)
  }
  for (const service of services) visit(service, [])
}
