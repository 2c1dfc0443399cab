import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import {
  type Alert,
  adaptAlerts,
  getSuccessMetric,
  type MonitoringUrls,
  queryPrometheus,
  reportSuccess,
} from '../../cluster/monitoring.ts'
import { explainError } from '../../lib/error-message.ts'
import { type File, HOME } from '../../lib/files.ts'
import { fetchDirect } from '../../lib/http.ts'
import { parseMs } from '../../lib/time.ts'
import { NotYet, until } from '../../lib/until.ts'
import { chooseScheme } from '../../project/network.ts'
import { findMetricsListener, hidesMetrics } from '../../project/user-config.ts'
import { DEFAULT_PATHS } from '../../spec/site-names.ts'
import type { Engine } from '../engine/engine.ts'
import { requireImage, type StackSpec } from '../stack.ts'
import { GATEWAY_PORT } from './layout.ts'
import type { DockerClusterData, DockerStack } from './stack.ts'

/**
 * Prometheus, Alertmanager and Pushgateway, configured by the files in `runbook/`. A stub in the
 * stack receives the notifications for PagerDuty and Slack.
 */

const ROOT = join(import.meta.dirname, '../../..')
const JOBS = ['backup', 'verify']

/** Starts monitoring for a healthy cluster. Returns when no alert is pending or firing. */
export async function startMonitoring(
  { isLocal }: Engine,
  cluster: DockerStack,
  signal: AbortSignal | undefined,
): Promise<NonNullable<DockerClusterData['monitoring']>> {
  const { options, images, namespaces, authority } = cluster.data
  const userAlerts = options.alerts
  const image = requireImage(cluster.data, 'monitoring')
  const configuration = (path: string) => renderMonitoringFile(cluster, path)
  /** Starts a service, polls `path` until the service is ready, and returns its URL. */
  const start = async (service: string, port: number, path: string, spec: StackSpec) => {
    const container = await cluster.launch(service, { ...spec, publish: isLocal ? [] : [port] })
    const address = await container.endpoint(port)
    const url = `http://${address.host}:${address.port}`
    const probe = async () => {
      const { ok, status } = await fetchDirect(`${url}${path}`)
      if (!ok) throw new NotYet(`${path} returns ${status}`)
    }
    await until(`${service} is ready`, probe, { withinMs: 60_000, signal })
    return url
  }
  const receiver = readFileSync(join(import.meta.dirname, 'alert-receiver.py'))
  const resend = options.monitoring === 'quick' ? '6s' : '1m'
  const [prometheus, pushgateway] = await Promise.all([
    start('prometheus', 9090, '/-/ready', {
      image,
      command: [
        'prometheus',
        '--config.file=/etc/monitoring/prometheus.yml',
        '--storage.tsdb.path=/tmp/prometheus',
        `--rules.alert.resend-delay=${resend}`,
      ],
      files: [
        configuration('runbook/prometheus.yml'),
        userAlerts === undefined
          ? configuration('runbook/alerts.yml')
          : { path: '/etc/monitoring/alerts.yml', content: userAlerts.rules },
        { path: DEFAULT_PATHS.ca, content: authority.ca },
      ],
      hosts: namespaces.map((netns) => `${netns.name}:${netns.ip}`),
    }),
    start('pushgateway', GATEWAY_PORT, '/-/ready', {
      image,
      command: ['prometheus-pushgateway'],
    }),
    start('alertmanager', 9093, '/-/ready', {
      image,
      command: [
        'prometheus-alertmanager',
        '--config.file=/etc/monitoring/alertmanager.yml',
        '--storage.path=/tmp/alertmanager',
        '--cluster.listen-address=',
      ],
      files: [configuration('runbook/alertmanager.yml')],
    }),
    start('receiver', 8080, '/', {
      image: images.base,
      entrypoint: ['python3', '/alert-receiver.py'],
      files: [{ path: '/alert-receiver.py', content: receiver }],
    }),
  ])
  const urls = { prometheus, pushgateway }
  // Start from a normal state, in which the last backup and its verification succeeded.
  for (const job of JOBS) await reportSuccess(urls, job, Date.now())
  await startCanary(cluster)
  return { ...urls, pending: await waitForNoAlerts(cluster, urls, signal) }
}

/** Reads a file of `runbook/`, and fills in this cluster's addresses and backup schedule. */
function renderMonitoringFile(cluster: DockerStack, path: string): File {
  const { options, clientsToken } = cluster.data
  const name = (service: string) => cluster.container(service).name
  // Some configurations require a token for metrics.
  const access = hidesMetrics(options.config)
    ? `authorization: { credentials: ${clientsToken.reveal()} }`
    : ''
  const hasTls = findMetricsListener(options.config)?.hasTls ?? cluster.names.tls
  const text = adaptAlerts(readFileSync(join(ROOT, path), 'utf8'), cluster.names)
    .replace(
      /targets: \['vault-1.*/,
      `targets: ${JSON.stringify(listScrapeTargets(cluster))}\n        labels: ${JSON.stringify(options.alerts?.labels ?? {})}`,
    )
    .replace('scheme: https', `scheme: ${chooseScheme(hasTls)}\n    ${access}`)
    .replace('alertmanager:9093', `${name('alertmanager')}:9093`)
    .replace('pushgateway:9091', `${name('pushgateway')}:9091`)
    .replace('https://events.pagerduty.com', `http://${name('receiver')}:8080/pagerduty`)
    .replace('https://hooks.slack.com', `http://${name('receiver')}:8080/slack`)
  const content = options.monitoring === 'quick' ? shortenIntervals(text) : text
  return { path: `/etc/monitoring/${basename(path)}`, content }
}

const listScrapeTargets = ({ nodes, names, data }: DockerStack): readonly string[] =>
  nodes.map((node) => `${node}:${findMetricsListener(data.options.config)?.port ?? names.port}`)

/**
 * Waits until no alert is pending or firing. With the user's rules, a timeout is ignored: the
 * names of the remaining alerts are returned.
 */
async function waitForNoAlerts(
  cluster: DockerStack,
  urls: MonitoringUrls,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  const { nodes, data } = cluster
  const instances = listScrapeTargets(cluster).join('|')
  const hasUserRules = data.options.alerts !== undefined
  // If metrics require a token, some releases serve them only on the leader.
  const wanted = hidesMetrics(data.options.config) ? 1 : nodes.length
  const wait = { withinMs: 60_000, everyMs: 250, signal }
  const areScraped = async () => {
    const [up = 0] = await queryPrometheus(urls, `count(up{instance=~"${instances}"} == 1)`)
    if (up < wanted) throw new NotYet(`${up} targets are up`)
    // Each target has its own scrape offset, and the user's rules may ignore an absent metric.
    for (const metric of JOBS.map(getSuccessMetric)) {
      const series = await queryPrometheus(urls, metric)
      if (series.length === 0) throw new NotYet(`${metric} is absent`)
    }
  }
  await until('Prometheus scrapes the nodes and the Pushgateway', areScraped, wait)
  const isQuiet = async () => {
    const names = await listPendingAlerts(urls)
    if (names.length > 0) throw new NotYet(names.join(', '))
    return names
  }
  const withinMs = hasUserRules ? 30_000 : 60_000
  return until('no alert is pending or firing', isQuiet, { ...wait, withinMs }).catch(
    async (error) => {
      signal?.throwIfAborted()
      if (hasUserRules) return listPendingAlerts(urls)
      const log = await (await cluster.operator()).script('tail -n 5 ~/runbook/canary.log')
      throw explainError(error, `${error.message}; the canary's log: ${log.trim() || 'empty'}`)
    },
  )
}

/** Lists the alerts that are pending or firing, or will be at the next evaluation. */
async function listPendingAlerts(urls: MonitoringUrls): Promise<readonly string[]> {
  type Rule = { readonly name: string; readonly query: string; readonly state: string }
  const response = await fetchDirect(`${urls.prometheus}/api/v1/rules?type=alert`)
  const { data } = (await response.json()) as { data: { groups: { rules: readonly Rule[] }[] } }
  const names = data.groups.flatMap(({ rules }) =>
    rules.map(async ({ name, query, state }) => {
      const isTrue = state !== 'inactive' || (await queryPrometheus(urls, query)).length > 0
      return isTrue ? [name] : []
    }),
  )
  return (await Promise.all(names)).flat()
}

/** Divides each `for`, interval and `group_wait` by ten. PromQL expressions are unchanged. */
const shortenIntervals = (yaml: string): string =>
  yaml.replace(
    /\b(for|group_wait|\w+_interval): (\d+[smh])\b/g,
    (_, key: string, time: string) => `${key}: ${parseMs(time) / 10}ms`,
  )

/** Starts runbook/jobs/canary on the operator's host, where the backup job runs too. */
async function startCanary(cluster: DockerStack): Promise<void> {
  const host = await cluster.operator()
  const jobs = ['canary', 'report'].map((name) => ({
    path: `${HOME}/runbook/jobs/${name}`,
    content: readFileSync(join(ROOT, 'runbook/jobs', name)),
    mode: 0o755,
  }))
  const settings = `public_address=$VAULT_PUBLIC_ADDR ca_file=$VAULT_CA_FILE gateway=http://pushgateway:9091`
  await host.put([
    ...jobs,
    { path: '/opt/drill/canary-settings.sh', content: settings },
    {
      path: '/etc/vault.d/canary-token',
      content: cluster.data.clientsToken.reveal(),
      mode: 0o600,
    },
  ])
  await host.script(
    'setsid ~/runbook/jobs/canary /opt/drill/canary-settings.sh > ~/runbook/canary.log 2>&1 &',
  )
}

/** Calls `onAlert` for each new notification, until the receiver is removed. */
export async function receiveAlerts(
  cluster: DockerStack,
  onAlert: (alert: Alert) => void,
): Promise<void> {
  const firing = new Set<string>()
  for await (const line of cluster.container('receiver').followLog()) {
    const { receiver } = JSON.parse(line) as { receiver: string }
    // alertmanager.yml puts the title and the procedure into PagerDuty and Slack notifications.
    const [, status, name = ''] = /(firing|resolved): ([^"\\]+)/.exec(line) ?? []
    const [, procedure = ''] = /([\w-]+)\.md/.exec(line) ?? []
    // Ignore the resolution of an alert that fired while the cluster was starting.
    if (status === 'resolved' && !firing.delete(`${receiver} ${name}`)) continue
    if (status === 'firing') firing.add(`${receiver} ${name}`)
    onAlert({ name, status: status as Alert['status'], receiver, procedure })
  }
}
