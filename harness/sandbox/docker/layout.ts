import { AWS_PORT } from '../../cluster/aws/aws.ts'
import {
  FIRST_REGION,
  nodesIn,
  type Region,
  regionOf,
  SECOND_REGION,
} from '../../cluster/regions.ts'
import { aliasesOf } from '../../project/network.ts'
import type { NetworkNames } from '../../verdict/record/plan.ts'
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
  const network = new Network(options)
  const hostsOf = (region: Region) => [
    ...nodesIn(region, options.names).map((node) => network.node(node)),
    network.balancer(region),
  ]
  return [...network.regions.flatMap(hostsOf), network.operator()]
}

/** Assigns the addresses of a stack, and describes each kind of host. */
class Network {
  readonly regions: readonly Region[]
  readonly #options: LayoutOptions
  readonly #allNodes: readonly string[]

  constructor(options: LayoutOptions) {
    this.#options = options
    this.regions = options.hasSecondRegion ? [FIRST_REGION, SECOND_REGION] : [FIRST_REGION]
    this.#allNodes = this.regions.flatMap((region) => nodesIn(region, options.names))
  }

  node(name: string): NetnsLayout {
    const { port, clusterPort } = this.#options.names
    const region = regionOf(name)
    const others = nodesIn(region, this.#options.names).filter((other) => other !== name)
    return {
      ...this.#host(name, port),
      hosts: [
        ...this.#entriesOf(name, this.#ipOf(name)),
        ...others.flatMap((other) => this.#entriesOf(other, this.#linkIp(other))),
        `aws:${AWS_LINK}`,
        ...this.#publicName(this.#ipOf(region.balancer)),
      ],
      links: [
        ...others.map((other) => this.#toNode(other, this.#linkIp(other))),
        ...others.map((other) => ({
          name: `raft-${other}`,
          listen: `${this.#linkIp(other)}:${clusterPort}`,
          upstream: `${this.#ipOf(other)}:${clusterPort}`,
        })),
        this.#toAws('aws', AWS_LINK),
        // The server listens only on the node's address, but operators on a node use localhost.
        { ...this.#toNode(name, '127.0.0.1'), name: OWN_LINK },
      ],
    }
  }

  balancer(region: Region): NetnsLayout {
    const nodes = nodesIn(region, this.#options.names)
    return {
      ...this.#host(region.balancer, this.#options.names.publicPort),
      hosts: [
        ...nodes.flatMap((node) => this.#entriesOf(node, this.#linkIp(node))),
        ...this.#publicName(this.#ipOf(region.balancer)),
      ],
      links: nodes.map((node) => this.#toNode(node, this.#linkIp(node))),
    }
  }

  /** It reaches both regions. */
  operator(): NetnsLayout {
    const { gateway, names, hasSecondRegion } = this.#options
    const toGateway = { name: 'pushgateway', listen: `${GATEWAY_LINK}:${GATEWAY_PORT}` }
    return {
      ...this.#host('operator', names.port),
      hosts: [
        ...this.#allNodes.flatMap((node, i) => this.#entriesOf(node, linkIpOf(i))),
        ...this.#publicName(BALANCER_LINK),
        ...(hasSecondRegion ? [`aws-west:${SECOND_AWS_LINK}`] : []),
        `aws:${AWS_LINK}`,
        `pushgateway:${GATEWAY_LINK}`,
      ],
      links: [
        ...this.#allNodes.map((node, i) => this.#toNode(node, linkIpOf(i))),
        ...(gateway === undefined ? [] : [{ ...toGateway, upstream: gateway }]),
        {
          name: 'balancer',
          listen: `${BALANCER_LINK}:${names.publicPort}`,
          upstream: `${this.#ipOf(FIRST_REGION.balancer)}:${names.publicPort}`,
        },
        this.#toAws('aws', AWS_LINK),
        ...(hasSecondRegion ? [this.#toAws('aws-west', SECOND_AWS_LINK)] : []),
      ],
    }
  }

  #host(name: string, port: number): Omit<NetnsLayout, 'hosts' | 'links'> {
    const resolver = this.#options.hasSecondRegion && { dns: this.#ipOf('dns') }
    return { name, ip: this.#ipOf(name), port, ...resolver }
  }

  #ipOf(name: string): string {
    const balancers = this.regions.map(({ balancer }) => balancer)
    const order = [...balancers, ...this.#allNodes, 'operator', 'dns']
    return this.#options.address(FIRST_ADDRESS + order.indexOf(name))
  }

  #linkIp(node: string): string {
    return linkIpOf(nodesIn(regionOf(node), this.#options.names).indexOf(node))
  }

  #toNode(node: string, ip: string): Link {
    const { port } = this.#options.names
    return { name: `api-${node}`, listen: `${ip}:${port}`, upstream: `${this.#ipOf(node)}:${port}` }
  }

  #toAws(name: string, ip: string): Link {
    return { name, listen: `${ip}:${AWS_PORT}`, upstream: this.#options.aws }
  }

  /** The names are those of the user's real cluster, so no host may resolve them outside the stack. */
  #entriesOf(node: string, ip: string): readonly string[] {
    return aliasesOf(node, this.#options.names).map((alias) => `${alias}:${ip}`)
  }

  /** With one region the public name is in each hosts file. With two, each host asks the DNS server. */
  #publicName(ip: string): readonly string[] {
    const { hasSecondRegion, names } = this.#options
    return hasSecondRegion ? [] : [`${names.hostname}:${ip}`]
  }
}
