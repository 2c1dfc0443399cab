import { AWS_PORT } from '../../aws/aws.ts'
import {
  FIRST_REGION,
  nodesIn,
  type Region,
  regionOf,
  SECOND_REGION,
} from '../../cluster/regions.ts'
import { aliasesOf } from '../../project/network.ts'
import type { NetworkNames } from '../../record/plan.ts'
import type { Link } from './links.ts'

/**
 * A host of the stack: its address and its links. A Toxiproxy container owns each host's network
 * namespace, and the server joins it, so both outlive the server. Each address that the host calls
 * is a link, on which a fault can add latency or drop connections.
 */
export type NetnsLayout = {
  readonly name: string
  readonly ip: string
  /** Where it serves the API, if it does. */
  readonly port: number
  /** Entries of /etc/hosts: names resolve to the host's links. */
  readonly hosts: readonly string[]
  readonly links: readonly Link[]
  /** The DNS server for all other names. */
  readonly dns?: string
}

export const TOXIPROXY_PORT = 8474
export const GATEWAY_PORT = 9091

/** The link of a node to itself. */
export const OWN_LINK = 'own'
export const AWS_LINK = '127.0.2.1'
const GATEWAY_LINK = '127.0.2.2'
const SECOND_AWS_LINK = '127.0.2.3'
const BALANCER_LINK = '127.0.1.100'

/** The address of a region's node, as the other hosts of that region see it. `index` counts from 0. */
export const linkIpOf = (index: number): string => `127.0.1.${index + 1}`

type LayoutOptions = {
  /** The n-th address of the stack's network. */
  readonly address: (n: number) => string
  /** `host:port` of LocalStack, as containers reach it. */
  readonly aws: string
  /** The same for the Pushgateway. Without one, its name resolves to a closed port. */
  readonly gateway: string | undefined
  readonly names: NetworkNames
  readonly hasSecondRegion: boolean
}

/** Docker assigns the lowest addresses to containers without a static one. */
const FIRST_ADDRESS = 1000

/** All hosts, beginning with the first node. */
export function layoutOf(options: LayoutOptions): readonly NetnsLayout[] {
  const { address, aws, gateway, names, hasSecondRegion } = options
  const { port, clusterPort, hostname, publicPort } = names
  const regions = hasSecondRegion ? [FIRST_REGION, SECOND_REGION] : [FIRST_REGION]
  const allNodes = regions.flatMap((region) => nodesIn(region, names))
  const order = [...regions.map(({ balancer }) => balancer), ...allNodes, 'operator', 'dns']
  const ipOf = (name: string) => address(FIRST_ADDRESS + order.indexOf(name))
  const linkIp = (node: string) => linkIpOf(nodesIn(regionOf(node), names).indexOf(node))
  // The operator's host reaches both regions.
  const operatorLinkIp = (node: string) => linkIpOf(allNodes.indexOf(node))
  const toNode = (node: string, ip: string): Link => ({
    name: `api-${node}`,
    listen: `${ip}:${port}`,
    upstream: `${ipOf(node)}:${port}`,
  })
  const toAws = (name: string, ip: string): Link => ({
    name,
    listen: `${ip}:${AWS_PORT}`,
    upstream: aws,
  })
  // The names are those of the user's real cluster, so no host may resolve them outside the stack.
  const entriesOf = (node: string, ip: string) =>
    aliasesOf(node, names).map((alias) => `${alias}:${ip}`)
  // With one region the public name is in each hosts file. With two, each host asks the DNS server.
  const publicName = (ip: string) => (hasSecondRegion ? [] : [`${hostname}:${ip}`])
  const resolver = hasSecondRegion && { dns: ipOf('dns') }
  const namespacesOf = (region: Region): readonly NetnsLayout[] => {
    const nodes = nodesIn(region, names)
    const { balancer } = region
    return [
      ...nodes.map((name) => {
        const others = nodes.filter((other) => other !== name)
        return {
          name,
          ip: ipOf(name),
          port,
          ...resolver,
          hosts: [
            ...entriesOf(name, ipOf(name)),
            ...others.flatMap((other) => entriesOf(other, linkIp(other))),
            `aws:${AWS_LINK}`,
            ...publicName(ipOf(balancer)),
          ],
          links: [
            ...others.map((other) => toNode(other, linkIp(other))),
            ...others.map((other) => ({
              name: `raft-${other}`,
              listen: `${linkIp(other)}:${clusterPort}`,
              upstream: `${ipOf(other)}:${clusterPort}`,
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
        port: publicPort,
        ...resolver,
        hosts: [
          ...nodes.flatMap((node) => entriesOf(node, linkIp(node))),
          ...publicName(ipOf(balancer)),
        ],
        links: nodes.map((node) => toNode(node, linkIp(node))),
      },
    ]
  }
  return [
    ...regions.flatMap(namespacesOf),
    {
      name: 'operator',
      ip: ipOf('operator'),
      port,
      ...resolver,
      hosts: [
        ...allNodes.flatMap((node) => entriesOf(node, operatorLinkIp(node))),
        ...publicName(BALANCER_LINK),
        ...(hasSecondRegion ? [`aws-west:${SECOND_AWS_LINK}`] : []),
        `aws:${AWS_LINK}`,
        `pushgateway:${GATEWAY_LINK}`,
      ],
      links: [
        ...allNodes.map((node) => toNode(node, operatorLinkIp(node))),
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
          listen: `${BALANCER_LINK}:${publicPort}`,
          upstream: `${ipOf(FIRST_REGION.balancer)}:${publicPort}`,
        },
        toAws('aws', AWS_LINK),
        ...(hasSecondRegion ? [toAws('aws-west', SECOND_AWS_LINK)] : []),
      ],
    },
  ]
}
