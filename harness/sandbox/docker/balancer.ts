import { CLASSIC_CURVES } from '../../lib/http.ts'
import { DEFAULT_HEALTH_CHECK, type HealthCheck } from '../../spec/cluster-options.ts'
import type { NetworkNames } from '../../spec/site-names.ts'
import { getLinkIp } from './layout.ts'

export const BALANCER_CONFIG = '/etc/haproxy/haproxy.cfg'
/** The file with HAProxy's certificate and key. Used only if the load balancer terminates TLS. */
export const BALANCER_CERTIFICATE = '/etc/haproxy/tls.pem'
const BALANCER_STATES = '/etc/haproxy/servers.state'
const BALANCER_STATS_PORT = 9999

/** A Bash script that prints HAProxy's state of each server. */
export const SHOW_SERVERS = `exec 3<> /dev/tcp/127.0.0.1/${BALANCER_STATS_PORT}
echo 'show servers state' >&3
cat <&3`

/** Lists the nodes that get traffic, from the output of {@link SHOW_SERVERS}. */
export const listRoutes = (states: string): readonly string[] =>
  states.match(/(?<=^\d+ leader \d+ )\S+(?= \S+ 2 )/gm) ?? []

/** Does what `systemctl reload haproxy` does on a host with a server state file. */
export const RELOAD_BALANCER = `${SHOW_SERVERS} > ${BALANCER_STATES}
kill -USR2 1`

/**
 * Builds an HAProxy configuration that passes TCP through to the nodes that pass the health check.
 * Retries are off, so one client request is one request at a node.
 * The state file keeps the servers' health across a reload. Without it, HAProxy routes to any node
 * until the first health check, and some requests fail. Without a health check, it would keep a
 * server down for ever that a procedure has enabled again.
 */
export function buildBalancerConfig(
  ip: string,
  nodes: readonly string[],
  names: NetworkNames,
  stated?: HealthCheck,
): string {
  // With one node there is no leader to find, so the default is a plain proxy.
  const check = stated ?? (nodes.length > 1 ? DEFAULT_HEALTH_CHECK : undefined)
  const { tls, publicTls, port, publicPort } = names
  const toNodes = tls ? ` ${publicTls ? 'check-ssl' : 'ssl'} verify none` : ''
  const servers = nodes.map(
    (node, i) => `    server ${node} ${getLinkIp(i)}:${port}${tls ? ` check-sni ${node}` : ''}`,
  )
  return `global
    log stdout format raw local0 notice
    maxconn 4000
    nbthread 1
    ssl-default-server-curves ${CLASSIC_CURVES}
    stats socket ipv4@127.0.0.1:${BALANCER_STATS_PORT} level admin
    server-state-file ${BALANCER_STATES}

defaults
    mode tcp
    log global
    load-server-state-from-file ${check ? 'global' : 'none'}
    retries 0
    timeout connect 1s
    timeout client 1m
    timeout server 1m
    ${check ? formatHealthCheck(check) : 'default-server no-check'}${toNodes}

frontend vault
    bind ${ip}:${publicPort}${terminatesTls(names) ? ` ssl crt ${BALANCER_CERTIFICATE}` : ''}
    default_backend leader

backend leader
    option httpchk
    http-check send meth GET uri /v1/sys/health${check?.standbys ? '?standbyok=true' : ''}
    http-check expect status 200
${servers.join('\n')}
`
}

function formatHealthCheck(check: HealthCheck): string {
  const { intervalMs, fastIntervalMs, downIntervalMs, timeoutMs } = check
  const options = [
    `inter ${intervalMs}ms`,
    fastIntervalMs && `fastinter ${fastIntervalMs}ms`,
    downIntervalMs && `downinter ${downIntervalMs}ms`,
    `fall ${check.fall} rise ${check.rise}`,
    check.closesConnections && 'on-marked-down shutdown-sessions',
  ]
  const timeout = timeoutMs ? `timeout check ${timeoutMs}ms\n    ` : ''
  return `${timeout}default-server check ${options.filter(Boolean).join(' ')}`
}

/** Whether HAProxy routes to standbys, or keeps the connections to a former leader open. */
export const leavesClientsAtStandbys = (check = DEFAULT_HEALTH_CHECK): boolean =>
  check.standbys || !check.closesConnections

export const terminatesTls = ({ tls, publicTls }: NetworkNames): boolean => publicTls && !tls
