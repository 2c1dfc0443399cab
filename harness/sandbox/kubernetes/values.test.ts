import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse, parseDocument, stringify } from 'yaml'
import {
  adapt,
  configFor,
  LISTENER,
  REGISTRATION,
  withConfig,
} from '../../../tests/support/helm-values.ts'
import { quoteWeaknesses } from '../../cluster/vault/weaknesses.ts'
import { BUILT_IN_VALUES, KEPT } from './values.ts'

const PRODUCTION = `
global: { tlsDisable: false } # password: planted-secret
injector: { enabled: true, agentImage: { repository: registry.acme.internal/vault } }
csi: { enabled: false }
server:
  image: { repository: registry.acme.internal/vault, tag: "1.21.4" }
  extraSecretEnvironmentVars: [{ envName: VAULT_TOKEN, secretName: vault, secretKey: token }]
  ingress: { enabled: true, hosts: [{ host: vault.acme.internal }] }
  nodeSelector: { pool: vault }
  readinessProbe: { periodSeconds: 2 }
  service: { publishNotReadyAddresses: false }
  dataStorage: { storageClass: gp3 }
  ha:
    enabled: true
    replicas: 5
    raft:
      enabled: true
      config: |
        storage "raft" {
          path = "/vault/data"
          performance_multiplier = 3
        }
        listener "tcp" { address = "[::]:8200" }
        seal "awskms" {
          kms_key_id = "alias/production"
          secret_key = "planted-secret"
        }
        max_lease_ttl = "48h"
        service_registration "kubernetes" {}
`
/** Lists the paths of the user's values that are replaced or left out. */
const listedFor = (text: string) =>
  adapt(text).replacements.flatMap(({ setting, written }) => (written ? setting : []))
const SMALLEST = 'ha: { enabled: true, raft: { enabled: true } }'

describe('the values of a chart', () => {
  const { kubernetes, config, replacements } = adapt(PRODUCTION)

  test('lose what only the cloud of the user has, and each such setting is listed', () => {
    expect(listedFor(PRODUCTION).sort()).toEqual([
      'injector',
      'server.dataStorage',
      'server.extraSecretEnvironmentVars',
      'server.image.tag',
      'server.ingress',
      'server.nodeSelector',
    ])
  })

  test('reach the chart as written, except for listed replacements and its own defaults', () => {
    const leaves = (value: unknown, path = ''): string[] =>
      value instanceof Object
        ? Object.entries(value).flatMap(([key, each]) => leaves(each, `${path}${key}.`))
        : [`${path}=${value}`]
    const unlisted = (text: string) =>
      leaves(parse(text)).filter(
        (leaf) => !replacements.some(({ setting }) => leaf.startsWith(`${setting}.`)),
      )
    const expected = [...unlisted(PRODUCTION), ...unlisted(BUILT_IN_VALUES)].filter(
      (leaf) => !/^server.ha.(raft.config|replicas.=5)/.test(leaf),
    )
    expect(new Set(unlisted(kubernetes.values))).toEqual(new Set(expected))
  })

  test('keep what decides how Vault behaves in Kubernetes', () => {
    expect(parse(kubernetes.values)).toMatchObject({
      global: { tlsDisable: false },
      server: {
        readinessProbe: { periodSeconds: 2 },
        service: { publishNotReadyAddresses: false, type: 'NodePort' },
      },
    })
    expect(configFor(PRODUCTION)).toMatch(/performance_multiplier = 3.*max_lease_ttl = "48h"/s)
  })

  test('are all known to the built-in chart', () => {
    const ours = parseDocument(readFileSync(join(import.meta.dirname, 'chart/values.yaml'), 'utf8'))
    expect(KEPT.filter((path) => !ours.hasIn(path.replace(/\.limits.*/, '').split('.')))).toEqual(
      [],
    )
  })

  test('keep the update strategy and the repository', () => {
    const own = 'updateStrategyType: RollingUpdate, image: { repository: acme/vault, tag: 1.15.2 }'
    const { server } = parse(adapt(`server: { ${SMALLEST}, ${own} }`).kubernetes.values)
    expect(server.updateStrategyType).toBe('RollingUpdate')
    expect(server.image).toEqual({ repository: 'acme/vault' })
  })

  test('keep no secret', () => {
    expect(JSON.stringify({ kubernetes, config, replacements })).not.toContain('planted-secret')
  })

  test.each([
    ['a configuration that is not used', 'server: { standalone: { config: planted-secret } }'],
    ['another chart', 'postgresql: { password: planted-secret }'],
    ['commands after the start', 'server: { postStart: [vault, login, planted-secret] }'],
    ['a setting that is new in the chart', 'server: { licence: { key: planted-secret } }'],
  ])('keep no secret of %s', (_, text) => {
    const own = parse(text)
    const { server } = parse(PRODUCTION)
    const all = stringify({
      global: { tlsDisable: false },
      ...own,
      server: { ...server, ...own.server },
    })
    expect(JSON.stringify(adapt(all))).not.toContain('planted-secret')
  })

  test.each([
    [
      'are switched off',
      'ingress: { enabled: false, hosts: [a.example] }, route: { enabled: "-" }',
    ],
    ['are empty', 'annotations: {}, extraVolumes: [], priorityClassName: "", hostAliases: null'],
    [
      'the chart does not use',
      'standalone: { enabled: "-", config: "ui = true" }, dev: { root: a }',
    ],
    ['the drill has too', 'service: { type: NodePort }'],
    [
      'a chart has by itself',
      'enabled: "-", service: { port: 8200, active: { enabled: true } }, serviceAccount: { create: true }',
    ],
  ])('name no settings that %s', (_, text) => {
    expect(listedFor(`server: { ${SMALLEST}, ${text} }`)).toEqual([])
  })

  const global = 'global: { tlsDisable: false }'
  const withTls = JSON.stringify(`storage "raft" {} listener "tcp" {} ${REGISTRATION}`)
  const ha = `ha: { enabled: true, raft: { enabled: true, config: ${withTls} } }`
  const server = `server: { ${ha}, preStopSleepSeconds: 9 }`
  test.each([
    [
      'a larger chart, below another part with a server',
      `${global}\nargo-cd: { server: { replicas: 2 } }\nvault: { global: { tlsDisable: true }, ${server} }`,
    ],
    ['a HelmRelease of Flux', `spec: { values: { ${global}, ${server} } }`],
    ['a text for Argo CD', `helm:\n  values: |\n    ${global}\n    ${server}`],
    ['the second document of a file', `kind: Namespace\n---\n${global}\n${server}`],
    [
      'several documents, which Helm merges',
      `server: { ${ha}, preStopSleepSeconds: 5 }\n---\n${global}\n---\nserver: { preStopSleepSeconds: 9 }\n---\n`,
    ],
  ])('are found in %s', (_, text) => {
    const { values } = adapt(text).kubernetes
    expect(parse(values)).toMatchObject({
      global: { tlsDisable: false },
      server: { preStopSleepSeconds: 9 },
    })
  })

  test.each([
    { VAULT_SEAL_TYPE: 'gcpckms' },
    { VAULT_SEAL_TYPE: 'awskms', VAULT_AWSKMS_SEAL_KEY_ID: 'ours' },
  ])("get the sandbox's KMS for a seal in the variables %j", (extraEnvironmentVars) => {
    expect(configFor(withConfig('', { extraEnvironmentVars }))).toContain('"alias/vault-unseal"')
    expect(configFor(withConfig(''))).not.toContain('seal')
  })

  test.each([
    ['raft', ['server.ha.config'], { ha: { config: 'storage "raft" {}' } }],
    ['gcs', ['server.ha.config'], { ha: { config: 'storage "gcs" {}' } }],
    ['file', ['server.standalone.config'], { standalone: { config: 'storage "file" {}' } }],
  ])('name a configuration for %s that the chart does not read', (_, listed, own) => {
    const withOwn = (config?: string) => `${withConfig(config)}---\n${stringify({ server: own })}`
    expect(listedFor(withOwn())).toEqual(listed)
    // A full copy of the chart's values has all three configurations.
    expect(listedFor(withOwn(`storage "raft" {} ${LISTENER}`))).toEqual([])
  })

  test('say that the chart does not read server.config', () => {
    const { replacements } = adapt(withConfig(undefined, { config: 'storage "raft" {}' }))
    expect(replacements.at(-1)).toMatchObject({ setting: 'server.config', reason: 'unread' })
  })

  test.each([
    ['server.authDelegator.enabled', 'authDelegator: { enabled: false }'],
    ['server.service.enabled', 'service: { enabled: false }'],
    ['server.service.active.enabled', 'service: { active: { enabled: false } }'],
    [
      'server.serviceAccount.serviceDiscovery.enabled',
      'serviceAccount: { serviceDiscovery: { enabled: false } }',
    ],
  ])('name %s, which the drill has, and the user has switched off', (path, text) => {
    expect(listedFor(`server: { ${SMALLEST}, ${text} }`)).toEqual([path])
  })

  test('keep what an anchor stands for', () => {
    const values = `
      probe: &probe { livenessProbe: { enabled: true } }
      server: { <<: *probe, ${SMALLEST} }`
    const adapted = adapt(values)
    expect(listedFor(values)).toEqual(['probe'])
    expect(parse(adapted.kubernetes.values).server.livenessProbe).toEqual({ enabled: true })
  })

  test.each([
    ['a map', '{ nodeAffinity: { required: [pool] }, podAntiAffinity: { preferred: [apart] } }'],
    [
      'a text',
      '"nodeAffinity:\\n  required: [pool]\\n\\npodAntiAffinity:\\n  preferred: [apart]\\n"',
    ],
  ])("lose rules for the user's hosts that are %s", (_, affinity) => {
    const adapted = adapt(`server: { ${SMALLEST}, affinity: ${affinity} }`)
    expect(adapted.replacements.at(-1)?.written).toMatch(/^affinity: nodeAffinity/)
    const kept = parse(parse(adapted.kubernetes.values).server.affinity)
    expect(kept).toEqual({ podAntiAffinity: { preferred: ['apart'] } })
  })

  test.each([
    [
      'livenessProbe',
      '{ enabled: true, execCommand: [sh, -c, /vault/userconfig/alive/run.sh] }, extraVolumes: [{ name: alive }]',
    ],
    ['preStop', '[/scripts/stop.sh], volumeMounts: [{ mountPath: /scripts }]'],
  ])('lose a %s that needs a file of a volume', (name, text) => {
    const { kubernetes, replacements } = adapt(`server: { ${SMALLEST}, ${name}: ${text} }`)
    expect(replacements.at(-1)?.setting).toBe(`server.${name}`)
    expect(parse(kubernetes.values).server).not.toHaveProperty(name)
  })

  test('find the pods of the drill by labels that have the names of the user', () => {
    const labels = { 'app.kubernetes.io/instance': 'vault-prod', component: 'server' }
    const expressions = Object.entries(labels).map(([key, value]) => {
      return { key, operator: 'In', values: [value] }
    })
    const term = { labelSelector: { matchLabels: labels, matchExpressions: expressions } }
    const affinity = { podAntiAffinity: { required: [term] } }
    const own = { ...parse(PRODUCTION).server, affinity, topologySpreadConstraints: [term] }
    const template = stringify(affinity).replaceAll('vault-prod', '{{ template "vault.name" . }}')
    for (const text of [own, { ...own, affinity: template }]) {
      const { values } = adapt(
        stringify({ global: { tlsDisable: false }, server: text }),
      ).kubernetes
      expect(values.match(/vault-prod|\{\{ .Release.Name \}\}/g)).toEqual(
        Array(4).fill('{{ .Release.Name }}'),
      )
    }
  })

  test('lose topology spread over what only the hosts of the user have', () => {
    const keys = ['kubernetes.io/hostname', 'karpenter.sh/capacity-type']
    const rules = keys.map((topologyKey) => ({ maxSkew: 1, topologyKey }))
    const own = `topologySpreadConstraints: ${JSON.stringify(rules)}`
    const { kubernetes, replacements } = adapt(`server: { ${SMALLEST}, ${own} }`)
    expect(replacements.at(-1)?.written).toContain('karpenter.sh/capacity-type')
    const kept = parse(parse(kubernetes.values).server.topologySpreadConstraints)
    expect(kept).toEqual(rules.slice(0, 1))
  })

  test("lose the port of the clients' listener, and keep a wrong one", () => {
    const hcl = `storage "raft" {} ${LISTENER.replace('8200', '8300')} ${REGISTRATION}`
    const text = withConfig(hcl, { readinessProbe: { port: 8300 }, livenessProbe: { port: 9999 } })
    expect(listedFor(text)).toEqual(['server.readinessProbe.port'])
    expect(adapt(text).kubernetes.values.match(/8300|9999/g)).toEqual(['9999'])
  })

  test('get no node IDs, and are refused when all pods have the same one', () => {
    const withId = (id: string, raft = {}) =>
      withConfig(`storage "raft" { node_id = "${id}" } ${LISTENER} ${REGISTRATION}`, {}, raft)
    expect(adapt(withId('HOSTNAME')).kubernetes.values).not.toContain('setNodeId')
    expect(configFor(withId('HOSTNAME'))).toContain('node_id = "HOSTNAME"')
    expect(() => adapt(withId('a'))).toThrow('all pods get this node_id')
    expect(() => adapt(withId('a', { setNodeId: true }))).not.toThrow()
  })

  test('keep a misplaced retry_join, with its line in the file', () => {
    const file = join(import.meta.dirname, '../../../fixtures/configs/misplaced-retry-join.yaml')
    const text = readFileSync(file, 'utf8')
    expect(configFor(text).match(/^ *retry_join/gm)).toEqual(['retry_join'])
    expect(quoteWeaknesses('node-replacement:standby', adapt(text))).toContain(
      'line 17 of values.yaml',
    )
  })

  test('are refused when the listener and global.tlsDisable disagree', () => {
    expect(() => adapt(`global: { tlsDisable: false }\nserver: { ${SMALLEST} }`)).toThrow(
      'the listener has no TLS, but global.tlsDisable is false',
    )
  })

  test('are read as Helm reads them, where yes is true', () => {
    const own = 'ha: { enabled: yes, raft: { enabled: on } }, extraLabels: { audited: "yes" }'
    const { values } = adapt(`server: { ${own} }`).kubernetes
    expect(parse(values, { version: '1.1' }).server.extraLabels).toEqual({ audited: 'yes' })
  })

  test('are refused when they are no YAML', () => {
    expect(() => adapt('server: [{{ a }}')).toThrow(/^line 1: .*\. If this file is a template/)
  })
})

test('empty values of another kind count as missing, as in the charts', () => {
  const empty = 'extraEnvironmentVars: [], volumeMounts: "", extraVolumes: {}'
  const text = `server: { ${empty}, ha: { enabled: true, raft: { enabled: true } } }`
  expect(listedFor(text)).toEqual([])
})

test.each([1, 3, 5])('%i replicas are kept, with their disruption budget', (replicas) => {
  const ha = `replicas: ${replicas}, disruptionBudget: { maxUnavailable: 2 }`
  const text = `server: { ha: { enabled: true, ${ha}, raft: { enabled: true } } }`
  expect([adapt(text).nodes, listedFor(text)]).toEqual([replicas, []])
})

test('limits and the settings of the Go runtime are kept, and requests are not', () => {
  const resources = 'resources: { limits: { memory: 256Mi }, requests: { cpu: 16 } }'
  const variables = 'extraEnvironmentVars: { GOMEMLIMIT: 200MiB }'
  const { server } = parse(
    adapt(`server: { ${SMALLEST}, ${resources}, ${variables} }`).kubernetes.values,
  )
  expect(server.resources).toEqual({
    limits: { memory: '256Mi' },
    requests: { cpu: '0', memory: '0' },
  })
  expect(server.extraEnvironmentVars).toEqual({ GOMEMLIMIT: '200MiB' })
})

test.each([
  ['annotations: { a: b }, image: { tag: 1.21.4 }, resources: { limits: { cpu: 1 } }', []],
  ['extraEnvironmentVars: { VAULT_CACERT: /ca, HTTPS_PROXY: a }', ['HTTPS_PROXY']],
  ['authDelegator: { enabled: false }', ['server.authDelegator.enabled']],
  ['networkPolicy: { enabled: true }', ['server.networkPolicy']],
  ['somethingNew: 1', ['server.somethingNew']],
])('with %s, the headline names %j as not tested', (own, names) => {
  const { replacements } = adapt(`server: { ${SMALLEST}, ${own} }`)
  expect(replacements.flatMap(({ untested }) => untested ?? [])).toEqual(names)
})

test('a data path outside the volume is refused', () => {
  const text = PRODUCTION.replace(/path += "[^"]*"/, 'path = "/tmp/raft"')
  expect(() => adapt(text)).toThrow(/line \d+: this path is on no volume/)
})

describe('a release without service registration', () => {
  const joining = (...joins: string[]) =>
    `storage "raft" { ${joins.map((each) => `retry_join { ${each} }`).join(' ')} } ${LISTENER}`
  const POD = 'leader_api_addr = "http://vault-0.vault-internal:8200"'
  const ACTIVE = 'leader_api_addr = "http://vault-active.vault.svc:8200"'
  const LABEL = 'auto_join = "provider=k8s label_selector=\\"vault-active=true\\""'

  test.each([
    ['no retry_join', joining()],
    ['a retry_join for a pod', joining(POD)],
    ['a retry_join for a pod and one for the leader', joining(ACTIVE, POD)],
  ])('gets it with %s, and the difference is not tested', (_, hcl) => {
    expect(configFor(withConfig(hcl))).toContain('service_registration "kubernetes"')
    expect(adapt(withConfig(hcl)).replacements.flatMap(({ untested }) => untested ?? [])).toEqual([
      'pods without service_registration',
    ])
  })

  test.each([ACTIVE, LABEL])('is refused if its pods join only by %s', (join) => {
    expect(() => adapt(withConfig(joining(join)))).toThrow(/no pod can join.*service_registration/)
    expect(() => adapt(withConfig(`${joining(join)} ${REGISTRATION}`))).not.toThrow()
  })
})

test.each([
  ['nodeAffinity', 'vault', 'affinity: nodeAffinity: …', undefined, 'server.affinity'],
  ['podAffinity', 'other', 'affinity: podAffinity: …', undefined, 'server.affinity'],
  [
    'podAntiAffinity',
    'other',
    'affinity: app.kubernetes.io/instance: …',
    'affinity: app.kubernetes.io/instance: {{ .Release.Name }}',
    undefined,
  ],
])('of a long %s, only the change is listed', (rule, instance, written, used, untested) => {
  const terms = Array.from({ length: 9 }, (_, weight) => {
    return { weight, matchLabels: { 'app.kubernetes.io/instance': instance } }
  })
  const affinity = { podAntiAffinity: { terms }, [rule]: { terms: structuredClone(terms) } }
  const last = adapt(withConfig(undefined, { affinity })).replacements.at(-1)
  expect([last?.written, last?.used, last?.untested]).toEqual([written, used, untested])
})

describe('a refusal names the real obstacle', () => {
  const hcl = (backend: string) => `${LISTENER}\nstorage "${backend}" {}\nseal "gcpckms" {}\n`
  const noVolume = { dataStorage: { enabled: false } }
  const refusalOf = (values: object) => {
    try {
      adapt(stringify(values))
    } catch (error) {
      return (error as Error).message
    }
    return 'accepted'
  }

  test.each([
    [/^the storage backend is "file" .*: helm get/, {}],
    [/^the storage backend is "file" /, { ha: { enabled: false }, ...noVolume }],
    [/^the storage backend is "consul" /, { ha: { enabled: true, replicas: 2 } }],
    [/^line 6: the storage backend is "gcs"/, { ha: { enabled: true, config: hcl('gcs') } }],
    [/^line 5: the storage backend is "s3"/, { standalone: { config: hcl('s3') }, ...noVolume }],
    [
      /^line 8: the storage backend is "gcs"/,
      { ha: { enabled: true, raft: { enabled: true, config: hcl('gcs') } }, ...noVolume },
    ],
    [
      /^the storage backend is "dynamodb"/,
      { ha: { enabled: true, config: { storage: { dynamodb: {} } } } },
    ],
    [/^the storage backend is "inmem"/, { dev: { enabled: true }, ...parse(SMALLEST) }],
    [/^the storage backend is "inmem" /, { dev: { enabled: true } }],
    [/"file" .* Line 4 has storage "raft", but the chart does not read/, { config: hcl('raft') }],
    [/"file" .* server.ha.enabled is not true/, { ha: { raft: { enabled: true } } }],
    [/^neither server.ha.enabled nor/, { standalone: { enabled: false } }],
    [/^server.dataStorage.enabled is not true/, { ...parse(SMALLEST), ...noVolume }],
    [/^accepted/, { ha: { enabled: true, config: hcl('gcs'), raft: { enabled: true } } }],
  ])('%s', (says, server) => {
    expect(refusalOf({ server })).toMatch(says)
  })

  test('an operator', () => {
    const object = { kind: 'Vault', spec: { config: { storage: { raft: {} } } } }
    expect(refusalOf(object)).toMatch(/^the file has no Helm values.* Vault\. .*operators/)
  })

  test('and its advice for Raft in server.ha.config keeps the seal', () => {
    const config = hcl('raft')
    expect(refusalOf({ server: { ha: { enabled: true, config } } })).toMatch(
      /move server.ha.config to server.ha.raft.config, and set server.ha.raft.enabled to true/,
    )
    expect(configFor(withConfig(config))).toContain('seal "awskms"')
  })
})

test('of a key that is written twice, the last value counts, as in Helm', () => {
  const text = `server:
  ${SMALLEST}
  readinessProbe: { periodSeconds: 1 }
  readinessProbe: { timeoutSeconds: 2 }`
  expect(parse(adapt(text).kubernetes.values).server.readinessProbe).toEqual({ timeoutSeconds: 2 })
})
