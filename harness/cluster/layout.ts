import { REGION, SECOND_REGION as WEST } from '../aws/aws.ts'
import type { SiteNames } from '../record/plan.ts'
import type { Link } from './links.ts'

/**
 * A host of the stack: its address and its links. A Toxiproxy container owns each host's network
 * namespace, and the server joins it, so both outlive the server. Each address that the host calls
 * is a link, on which a fault can add latency or drop connections.
 */
export type NetnsLayout = {
  readonly name: string
  readonly ip: string
  /** Entries of /etc/hosts: names resolve to the host's links. */
  readonly hosts: readonly string[]
  readonly links: readonly Link[]
  /** The DNS server for all other names. */
  readonly dns?: string
}

export const API_PORT = 8200
export const RAFT_PORT = 8201
export const AWS_PORT = 4566
export const TOXIPROXY_PORT = 8474
export const GATEWAY_PORT = 9091

/** The hosts of a region. Their names are unique in the stack. */
export type Region = {
  readonly name: typeof REGION | typeof WEST
  readonly nodes: readonly string[]
  readonly balancer: string
}

export const FIRST_REGION: Region = {
  name: REGION,
  nodes: ['vault-1', 'vault-2', 'vault-3'],
  balancer: 'balancer',
}

export const SECOND_REGION: Region = {
  name: WEST,
  nodes: ['west-1', 'west-2', 'west-3'],
  balancer: 'west-balancer',
}

/** The first region with the given number of nodes. */
export const firstRegion = (nodes: 3 | 5 = 3): Region =>
  nodes === 3
    ? FIRST_REGION
    : { ...FIRST_REGION, nodes: [...FIRST_REGION.nodes, 'vault-4', 'vault-5'] }

export const regionOf = (netns: string): Region =>
  netns.startsWith('west-') ? SECOND_REGION : FIRST_REGION

/** The DNS zone: `example.com` for `vault.example.com`. */
export const zoneOf = ({ hostname }: SiteNames): string => hostname.slice(hostname.indexOf('.') + 1)

/** The DNS name of a region's load balancer, such as `lb.us-east-1.example.com`. */
export const balancerNameOf = (region: Region, names: SiteNames): string =>
  `lb.${region.name}.${zoneOf(names)}`

/** The link of a node to itself. */
export const OWN_LINK = 'own'
const AWS_LINK = '127.0.2.1'
const GATEWAY_LINK = '127.0.2.2'
const SECOND_AWS_LINK = '127.0.2.3'
const BALANCER_LINK = '127.0.1.100'

/** A node's address, as the hosts of its region see it. */
const linkIp = (node: string) => `127.0.1.${node.at(-1)}`
/** The operator's host reaches both regions. */
const operatorLinkIp = (node: string) =>
  regionOf(node) === SECOND_REGION ? linkIp(node).replace('127.0.1', '127.0.3') : linkIp(node)

type LayoutOptions = {
  /** The n-th address of the stack's network. */
  readonly address: (n: number) => string
  /** `host:port` of LocalStack, as containers reach it. */
  readonly aws: string
  /** The same for the Pushgateway. Without one, its name resolves to a closed port. */
  readonly gateway: string | undefined
  /** The public name of the cluster. */
  readonly hostname: string
  readonly hasSecondRegion: boolean
  readonly nodes?: 3 | 5 | undefined
}

/** All hosts, beginning with the first node. */
export function layoutOf(options: LayoutOptions): readonly NetnsLayout[] {
  const { address, aws, gateway, hostname, hasSecondRegion } = options
  const region = firstRegion(options.nodes)
  const ips = new Map(ORDER.map((name, i) => [name, address(FIRST + i)]))
  const ipOf = (name: string) => ips.get(name) ?? ''
  const toNode = (node: string, ip: string): Link => ({
    name: `api-${node}`,
    listen: `${ip}:${API_PORT}`,
    upstream: `${ipOf(node)}:${API_PORT}`,
  })
  const toAws = (name: string, ip: string): Link => ({
    name,
    listen: `${ip}:${AWS_PORT}`,
    upstream: aws,
  })
  // The public name is that of the user's real cluster, so no host may resolve it outside the stack.
  // With one region it is in each hosts file. With two, each host asks the stack's DNS server.
  const publicName = (ip: string) => (hasSecondRegion ? [] : [`${hostname}:${ip}`])
  const resolver = hasSecondRegion && { dns: ipOf('dns') }
  const namespacesOf = ({ nodes, balancer }: Region): readonly NetnsLayout[] => [
    ...nodes.map((name) => {
      const others = nodes.filter((other) => other !== name)
      return {
        name,
        ip: ipOf(name),
        ...resolver,
        hosts: [
          `${name}:${ipOf(name)}`,
          ...others.map((other) => `${other}:${linkIp(other)}`),
          `aws:${AWS_LINK}`,
          ...publicName(ipOf(balancer)),
        ],
        links: [
          ...others.map((other) => toNode(other, linkIp(other))),
          ...others.map((other) => ({
            name: `raft-${other}`,
            listen: `${linkIp(other)}:${RAFT_PORT}`,
            upstream: `${ipOf(other)}:${RAFT_PORT}`,
          })),
          toAws('aws', AWS_LINK),
          // The server listens only on the node's address, but operators on a node use localhost.
          { ...toNode(name, '127.0.0.1'), name: OWN_LINK },
        ],
      }
    }),
    {
      name: balancer,
      ip: ipOf(balancer),
      ...resolver,
      hosts: publicName(ipOf(balancer)),
      links: nodes.map((node) => toNode(node, linkIp(node))),
    },
  ]
  const regions = hasSecondRegion ? [region, SECOND_REGION] : [region]
  const nodes = regions.flatMap((region) => region.nodes)
  return [
    ...regions.flatMap(namespacesOf),
    {
      name: 'operator',
      ip: ipOf('operator'),
      ...resolver,
      hosts: [
        ...nodes.map((node) => `${node}:${operatorLinkIp(node)}`),
        ...publicName(BALANCER_LINK),
        ...(hasSecondRegion ? [`aws-west:${SECOND_AWS_LINK}`] : []),
        `aws:${AWS_LINK}`,
        `pushgateway:${GATEWAY_LINK}`,
      ],
      links: [
        ...nodes.map((node) => toNode(node, operatorLinkIp(node))),
        ...(gateway === undefined
          ? []
          : [
              {
                name: 'pushgateway',
                listen: `${GATEWAY_LINK}:${GATEWAY_PORT}`,
                upstream: gateway,
              },
            ]),
        {
          name: 'balancer',
          listen: `${BALANCER_LINK}:${API_PORT}`,
          upstream: `${ipOf(FIRST_REGION.balancer)}:${API_PORT}`,
        },
        toAws('aws', AWS_LINK),
        ...(hasSecondRegion ? [toAws('aws-west', SECOND_AWS_LINK)] : []),
      ],
    },
  ]
}

/** Docker assigns the lowest addresses to containers without a static one. */
const FIRST = 1000
const ORDER = [
  FIRST_REGION.balancer,
  ...FIRST_REGION.nodes,
  'operator',
  SECOND_REGION.balancer,
  ...SECOND_REGION.nodes,
  'dns',
  ...firstRegion(5).nodes.slice(3),
]
