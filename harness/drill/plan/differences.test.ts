import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { writeFiles } from '../../../tests/advice/files.ts'
import { CHECKOUT } from '../../../tests/support/checkout.ts'
import { buildServerConfig } from '../../cluster/vault/config.ts'
import { DEFAULT_PROJECT, loadProject } from '../../project/project.ts'
import { buildBalancerConfig } from '../../sandbox/docker/balancer.ts'
import { DOCKER } from '../../sandbox/docker/target.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { describeCaveat } from '../../verdict/caveats.ts'
import { listInputCaveats } from '../judge/user-inputs.ts'
import type { DrillRecord } from '../record/plan.ts'
import { scenario } from '../scenario/scenario.ts'
import { planCluster } from './resolve-plan.ts'
import { resolveSystem } from './system.ts'

const read = (path: string) => readFileSync(join(CHECKOUT, path), 'utf8')
const find = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name)

const ROWS = read('docs/reference/differences.md')
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .slice(1)
  .map((line) => line.slice(2, -2).split(' | '))
  .map(([place = '', settings = '', , , caveat = '']) => ({ place, settings, caveat }))

const EXAMPLE = loadProject(join(CHECKOUT, 'vault-drill.yaml'))

function listCaveats(
  wanted: ClusterOptions = {},
  system = resolveSystem(DEFAULT_PROJECT),
  events: object[] = [],
): string {
  const cluster = planCluster(
    'any',
    { ...scenario('', { objectives: [] }), cluster: wanted },
    system,
  )
  const quick = system.overrides.quick || undefined
  return listInputCaveats({ cluster, quick }, events as DrillRecord['events'])
    .map(describeCaveat)
    .join('\n')
}

const listCaveatsOfCase = (name: string): string =>
  listCaveats({}, resolveSystem(loadProject(join(CHECKOUT, 'tests/cases', name))))

/** The caveats of a run that has the settings of a place, by the first column of the table. */
const CAVEATS: Readonly<Record<string, string>> = {
  HAProxy: listCaveats(),
  server: listCaveats(),
  '`run --quick`': listCaveats({}, resolveSystem(DEFAULT_PROJECT, { quick: true })),
  'generate-root': listCaveats({}, undefined, [{ type: 'step', executed: 'generate-root' }]),
  monitoring: listCaveats({ monitoring: 'real-time' }),
  'quick monitoring': listCaveats({ monitoring: 'quick' }, resolveSystem(EXAMPLE)),
  'your procedures': listCaveatsOfCase('retention'),
  '`site.container`': listCaveatsOfCase('other-compose-project'),
  '`backups.endpoint`': listCaveatsOfCase('own-s3-endpoint'),
  'two regions': listCaveats({ secondRegion: true }),
  transit: listCaveats({ seal: 'transit' }),
  Kubernetes: listCaveats({}, resolveSystem(DEFAULT_PROJECT, { on: 'kubernetes' })),
}

test.each(ROWS)('$place: a run shows the caveat for $settings', ({ place, caveat }) => {
  const [, quoted] = /^"(.+)"$/.exec(caveat) ?? []
  if (quoted === undefined) expect(caveat).toMatch(/^None: .+\.$/)
  else expect(CAVEATS[place]).toContain(quoted)
})

test('a run shows no caveat for a part that it lacks, or that the project has stated', () => {
  expect(listCaveats({}, resolveSystem(EXAMPLE))).toMatch(
    /^the servers use vault-drill's built-in.*$/,
  )
  expect(CAVEATS.Kubernetes).not.toContain('HAProxy')
})

const { cluster: tuned } = resolveSystem(EXAMPLE)
const settings = { hasRawStorage: true, trailingLogs: 10 }
const SERVERS = (['vault', 'openbao'] as const).map((product) =>
  buildServerConfig(DOCKER.buildOverrides({ product, version: '2.6.2' }, tuned), {
    ...tuned,
    settings,
  }),
)
const KUBERNETES = ['common', 'control', 'worker']
  .map((name) => read(`harness/sandbox/kubernetes/local/${name}.sh`))
  .join('\n')
const KUBERNETES_COMMANDS = find(KUBERNETES, /^ *run ((?:.*\\\n)*.*)/gm).join('\n')
const KUBERNETES_FILES = find(KUBERNETES, /^kind: Kube\w+Configuration\n([\s\S]*?)^Y$/gm).join('\n')

test('the built-in configuration of each product names the node in its responses', () => {
  for (const config of SERVERS)
    expect(config).toContain('enable_response_header_raft_node_id = true')
})

/** Each configuration: its settings, and the pattern of those that only connect its parts. */
test.each([
  [
    'HAProxy',
    buildBalancerConfig('ip', ['a'], DEFAULT_NAMES, tuned.healthCheck)
      .split('\n')
      .filter((line) => line.startsWith(' '))
      .flatMap((line) =>
        line.includes('default-server check')
          ? find(line, / ([a-z-]+)(?= |$)/g)
          : find(line, /^ +((?:timeout )?\S+)/g),
      ),
    /^(log|stats|mode|bind|default[_-]\w+|option|http-check|server|check(-ssl)?|verify|none|shutdown-sessions)$/,
  ],
  [
    'the server',
    find(SERVERS.join('\n'), /^ *(\w+) *=/gm),
    /^(log_\w+|\w*_?addr(ess)?|\w*_?path|\w+_file|\w+_id|cluster_name|region|mode)$/,
  ],
  [
    'monitoring',
    find(read('runbook/prometheus.yml') + read('runbook/alertmanager.yml'), /(\w+): \d+[smh]$/gm),
    /^repeat_interval$/,
  ],
  [
    'Kubernetes',
    [
      ...find(KUBERNETES_COMMANDS, / --([\w-]+)/g),
      ...find(KUBERNETES_FILES, /^(\w+):/gm),
      ...find(KUBERNETES, /^sysctl -qw \S+\.([\w-]+)=/gm),
      ...find(read('harness/sandbox/kubernetes/local/kubernetes.ts'), /'net\.\S+\.(\w+)':/g),
    ],
    /-(dir|urls?|address(-types)?|port|servers|file|certificate|key|path|issuer|range|override|ip|labels)$|^((kube)?config|mode|iptables|hostnameOverride|cluster\w+|clientConnection|containerRuntimeEndpoint|cgroupDriver|auth\w+)$/,
  ],
])('the table lists each setting of %s', (_, names, plumbing) => {
  const listed = find(ROWS.map((row) => row.settings).join(), /`([^`]+)`/g)
  expect(names.length).toBeGreaterThan(3)
  expect(names.filter((name = '') => !plumbing.test(name) && !listed.includes(name))).toEqual([])
})

const CONFIG = 'server: { config: vault.hcl, raft: { performance-multiplier: 1 } }'
const WITH_ENDPOINT = (url: string) =>
  `backups: { endpoint: "${url}" }\nrunbook: { procedures: { backup: { run: "true" } } }`

test.for([
  [
    'kubernetes',
    'site: { unit: bao, provisioning-time: 4min }',
    /: site.unit, site.provisioning-time$/,
  ],
  ['kubernetes', 'site: { region: eu-west-1 }', undefined],
  ['kubernetes', CONFIG, /in Kubernetes: server.config$/],
  ['docker', 'site: { unit: bao, provisioning-time: 4min }', undefined],
  ['docker', CONFIG, /in Docker: server.raft$/],
  ['docker', WITH_ENDPOINT('http://10.0.0.5:9000'), /only for a DNS name/],
  ['kubernetes', WITH_ENDPOINT('http://10.0.0.5:9000'), /only for a DNS name/],
  ['kubernetes', WITH_ENDPOINT('http://minio:9000'), undefined],
] as const)('on %s, the plan for %j names as unused: %s', ([on, settings, unused]) => {
  const folder = writeFiles({
    'vault-drill.yaml': `objectives: { rto: 1h, rpo: 1h }\n${settings}`,
    'vault.hcl':
      'storage "raft" { path = "/opt/vault/data" }\nlistener "tcp" { address = "0.0.0.0:8200" }',
  })
  const caveats = listCaveats({}, resolveSystem(loadProject(folder), { on })).split('\n')
  expect(caveats.filter((each) => each.includes('not used'))).toEqual(
    unused ? [expect.stringMatching(unused)] : [],
  )
})
