import { CLASSIC_CURVES } from '../../lib/http.ts'
import type { NetworkNames } from '../../verdict/record/plan.ts'
import { getLinkIp } from './layout.ts'

export const BALANCER_CONFIG = '/etc/haproxy/haproxy.cfg'
/** The file with HAProxy's certificate and key. Used only if the load balancer terminates TLS. */
export const BALANCER_CERTIFICATE = '/etc/haproxy/tls.pem'
const BALANCER_STATES = '/etc/haproxy/servers.state'
const BALANCER_STATS_PORT = 9999

/** Does what `systemctl reload haproxy` does on a host with a server state file. */
export const RELOAD_BALANCER = `exec 3<> /dev/tcp/127.0.0.1/${BALANCER_STATS_PORT}
echo 'show servers state' >&3
cat <&3 > ${BALANCER_STATES}
kill -USR2 1`

/**
 * Builds an HAProxy configuration that passes TCP through to the leader. HAProxy removes a killed
 * leader within 700 ms, before an election can end, and adds the new one within 200 ms. Shorter
 * health checks removed healthy leaders on a busy host, and each check is a TLS handshake. Retries
 * are off, so one client request is one request at a node.
 * The state file keeps the servers' health across a reload. Without it, HAProxy routes to any node
 * until the first health check, and some requests fail.
 */
export function buildBalancerConfig(
  ip: string,
  nodes: readonly string[],
  names: NetworkNames,
): string {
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
    load-server-state-from-file global
    retries 0
    timeout connect 1s
    timeout check 900ms
    timeout client 1m
    timeout server 1m
    default-server check inter 500ms fastinter 200ms downinter 200ms fall 2 rise 1 on-marked-down shutdown-sessions${toNodes}

frontend vault
    bind ${ip}:${publicPort}${terminatesTls(names) ? ` ssl crt ${BALANCER_CERTIFICATE}` : ''}
    default_backend leader

backend leader
    option httpchk
    http-check send meth GET uri /v1/sys/health
    http-check expect status 200
${servers.join('\n')}
`
}

export const terminatesTls = ({ tls, publicTls }: NetworkNames): boolean => publicTls && !tls
