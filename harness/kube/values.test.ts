import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse, parseDocument, stringify } from 'yaml'
import { adaptValues, KEPT } from './values.ts'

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
        seal "awskms" {
          kms_key_id = "alias/production"
          secret_key = "planted-secret"
        }
        max_lease_ttl = "48h"
        service_registration "kubernetes" {}
`
const REGISTRATION = 'service_registration "kubernetes" {}'
const SMALLEST = 'ha: { enabled: true, raft: { enabled: true } }'

describe('the values of a chart', () => {
  const { kubernetes, config } = adaptValues(PRODUCTION)

  test('lose what only the cloud of the user has, and each such setting is named', () => {
    expect(config.replaced).toEqual([
      ...[
        'server.image (to test 1.21.4, set server.version in vault-drill.yaml)',
        'server.dataStorage',
      ],
      'server.ha.replicas',
      ...['storage.path', 'seal "awskms"'],
    ])
    expect(config.leftOut).toEqual([
      ...['injector', 'server.extraSecretEnvironmentVars', 'server.ingress', 'server.nodeSelector'],
    ])
  })

  test('keep what decides how Vault behaves in Kubernetes', () => {
    expect(parse(kubernetes.values)).toMatchObject({
      global: { tlsDisable: false },
      server: {
        readinessProbe: { periodSeconds: 2 },
        service: { publishNotReadyAddresses: false, type: 'NodePort' },
      },
    })
    expect(config).toMatchObject({
      raftMultiplier: 3,
      config: { top: expect.stringContaining('"48h"') },
    })
  })

  test('are all known to the built-in chart', () => {
    const ours = parseDocument(readFileSync(join(import.meta.dirname, 'chart/values.yaml'), 'utf8'))
    expect(KEPT.filter((path) => !ours.hasIn(path.split('.')))).toEqual([])
  })

  test('keep no secret', () => {
    expect(JSON.stringify({ kubernetes, config })).not.toContain('planted-secret')
  })

  test.each([
    ['a configuration that is not used', 'server: { standalone: { config: planted-secret } }'],
    ['another chart', 'postgresql: { password: planted-secret }'],
    ['commands after the start', 'server: { postStart: [vault, login, planted-secret] }'],
    ['a setting that is new in the chart', 'server: { licence: { key: planted-secret } }'],
  ])('keep no secret of %s', (_, text) => {
    const own = parse(text)
    const { server } = parse(PRODUCTION)
    const all = stringify({ ...own, server: { ...server, ...own.server } })
    expect(JSON.stringify(adaptValues(all))).not.toContain('planted-secret')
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
    const { replaced, leftOut } = adaptValues(`server: { ${SMALLEST}, ${text} }`).config
    expect([...replaced, ...leftOut]).toEqual([])
  })

  const global = 'global: { tlsDisable: false }'
  const server = `server: { ${SMALLEST}, preStopSleepSeconds: 9 }`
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
      `server: { ${SMALLEST}, preStopSleepSeconds: 5 }\n---\n${global}\n---\nserver: { preStopSleepSeconds: 9 }\n---\n`,
    ],
  ])('are found in %s', (_, text) => {
    const { values } = adaptValues(text).kubernetes
    expect(parse(values)).toMatchObject({
      global: { tlsDisable: false },
      server: { preStopSleepSeconds: 9 },
    })
  })

  test('name a seal that is a variable', () => {
    const own = `server: { ${SMALLEST}, extraEnvironmentVars: { VAULT_SEAL_TYPE: gcpckms } }`
    expect(adaptValues(own).config.replaced).toEqual(['seal "gcpckms"'])
  })

  test('name a configuration that the chart does not read', () => {
    const ha = `enabled: true, raft: { enabled: true }, config: 'storage "raft" {}'`
    expect(adaptValues(`server: { ha: { ${ha} } }`).config.leftOut).toEqual([
      'server.ha.config (with Raft, the chart reads only server.ha.raft.config)',
    ])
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
    const { replaced } = adaptValues(`server: { ${SMALLEST}, ${text} }`).config
    expect(replaced).toEqual([path])
  })

  test('keep what an anchor stands for', () => {
    const values = `
      probe: &probe { livenessProbe: { enabled: true } }
      server: { <<: *probe, ${SMALLEST} }`
    const adapted = adaptValues(values)
    expect(adapted.config.leftOut).toEqual(['probe'])
    expect(parse(adapted.kubernetes.values).server.livenessProbe).toEqual({ enabled: true })
  })

  test.each([
    ['a map', '{ nodeAffinity: { required: [pool] }, podAntiAffinity: { preferred: [apart] } }'],
    [
      'a text',
      '"nodeAffinity:\\n  required: [pool]\\n\\npodAntiAffinity:\\n  preferred: [apart]\\n"',
    ],
  ])("lose rules for the user's hosts that are %s", (_, affinity) => {
    const adapted = adaptValues(`server: { ${SMALLEST}, affinity: ${affinity} }`)
    expect(adapted.config.leftOut).toEqual(['server.affinity (nodeAffinity)'])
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
    const { kubernetes, config } = adaptValues(`server: { ${SMALLEST}, ${name}: ${text} }`)
    expect(config.leftOut).toContain(`server.${name}`)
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
      const { values } = adaptValues(stringify({ server: text })).kubernetes
      expect(values.match(/vault-prod|\{\{ .Release.Name \}\}/g)).toEqual(
        Array(4).fill('{{ .Release.Name }}'),
      )
    }
  })

  test('lose templates that only the official charts have', () => {
    const affinity = 'podAntiAffinity: { app: {{ template "vault.name" . }} }'
    const own = stringify({ server: { ...parse(`{ ${SMALLEST} }`), affinity } })
    expect(adaptValues(own).kubernetes.values).toContain('{ app: {{ .Release.Name }} }')
  })

  test('lose topology spread over what only the hosts of the user have', () => {
    const keys = ['kubernetes.io/hostname', 'karpenter.sh/capacity-type']
    const rules = keys.map((topologyKey) => ({ maxSkew: 1, topologyKey }))
    const own = `topologySpreadConstraints: ${JSON.stringify(rules)}`
    const { kubernetes, config } = adaptValues(`server: { ${SMALLEST}, ${own} }`)
    const foreign = 'server.topologySpreadConstraints (karpenter.sh/capacity-type)'
    expect(config.leftOut).toEqual([foreign])
    const kept = parse(parse(kubernetes.values).server.topologySpreadConstraints)
    expect(kept).toEqual(rules.slice(0, 1))
  })

  test('lose the port of a listener that the drill does not have', () => {
    const probe =
      'readinessProbe: { path: /v1/sys/health, port: 8300 }, livenessProbe: { port: http }'
    const { kubernetes, config } = adaptValues(`server: { ${SMALLEST}, ${probe} }`)
    expect(config.replaced).toEqual(['server.readinessProbe.port'])
    expect(parse(kubernetes.values).server).toMatchObject({
      readinessProbe: { path: '/v1/sys/health' },
      livenessProbe: { port: 'http' },
    })
    expect(kubernetes.values).not.toContain('8300')
  })

  test.each([
    ['the user does not', '', undefined],
    ['the values do', 'setNodeId: true', true],
    [
      'the configuration does',
      `config: 'storage "raft" { node_id = "HOSTNAME" } ${REGISTRATION}'`,
      true,
    ],
  ])('name Raft nodes after their pods, or not, as the user: %s', (_, raft, expected) => {
    const ha = `{ enabled: true, raft: { enabled: true, ${raft} } }`
    const { values } = adaptValues(`server: { ha: ${ha} }`).kubernetes
    expect(parse(values).server.ha.raft.setNodeId).toBe(expected)
  })

  test('are read as Helm reads them, where yes is true', () => {
    const own = 'ha: { enabled: yes, raft: { enabled: on } }, extraLabels: { audited: "yes" }'
    const { values } = adaptValues(`server: { ${own} }`).kubernetes
    expect(parse(values, { version: '1.1' }).server.extraLabels).toEqual({ audited: 'yes' })
  })

  test('lose a disruption budget for more nodes', () => {
    const ha = 'enabled: true, raft: { enabled: true }, disruptionBudget: { maxUnavailable: 2 }'
    const budget = 'server.ha.disruptionBudget.maxUnavailable'
    const five = adaptValues(`server: { ha: { ${ha}, replicas: 5 } }`)
    expect(five.config.replaced).toEqual(['server.ha.replicas', budget])
    expect(five.kubernetes.values).not.toContain('maxUnavailable')
    expect(adaptValues(`server: { ha: { ${ha} } }`).kubernetes.values).toContain('maxUnavailable')
  })

  test('are refused when no Service could find the leader', () => {
    const ha = (config: string) =>
      `server: { ha: { enabled: true, raft: { enabled: true, config: ${config} } } }`
    expect(() => adaptValues(ha(`'storage "raft" {}'`))).toThrow('no Service can find the leader')
    const storage = '{ storage: { raft: {} }, service_registration: { kubernetes: {} } }'
    expect(adaptValues(ha(storage)).config.leftOut).toEqual([])
  })

  test('may have templates in settings that the drill replaces, and nowhere else', () => {
    const adapt = (more: string) => {
      const config = `storage "raft" {
        {{- range $i := until 3 }}
        retry_join { leader_api_addr = "https://{{ include "vault.fullname" $ }}-{{ $i }}:8200" }
        {{- end }}
      }
      ${REGISTRATION}
      ${more}`
      const ha = { enabled: true, raft: { enabled: true, config } }
      return adaptValues(stringify({ server: { ha } })).config
    }
    expect(adapt('').replaced).toEqual(['storage.retry_join'])
    const says = 'line 7 of server.ha.raft.config: this is a template; use the text'
    expect(() => adapt('max_lease_ttl = "{{ .Values.ttl }}"')).toThrow(says)
  })

  test('are refused when there is only one node, or no YAML', () => {
    expect(() => adaptValues('server: {}')).toThrow(/^server\.ha\.enabled is not true.*: helm get/)
    expect(() => adaptValues('server: { ha: { enabled: no } }')).toThrow('set it to true')
    expect(() => adaptValues('server: [')).toThrow(/at line 1, column \d+\. Is it a template/)
    const inPods = `server: { ${SMALLEST}, dataStorage: { enabled: false } }`
    expect(() => adaptValues(inPods)).toThrow('server.dataStorage.enabled is not true')
  })
})

test('a budget for five nodes is replaced when it was left out already', () => {
  const ha = 'enabled: true, raft: { enabled: true }, replicas: 5'
  const budget = 'disruptionBudget: { maxUnavailable: 2, note: /tls }'
  const text = `server: { volumeMounts: [{ mountPath: /tls }], ha: { ${ha}, ${budget} } }`
  expect(adaptValues(text).kubernetes.values).not.toContain('maxUnavailable')
})

test('empty values of another kind count as missing, as in the charts', () => {
  const empty = 'extraEnvironmentVars: [], volumeMounts: "", extraVolumes: {}'
  const text = `server: { ${empty}, ha: { enabled: true, raft: { enabled: true } } }`
  expect(adaptValues(text).config.leftOut).toEqual([])
})
