import { AWS_PORT } from '../../cluster/aws/aws.ts'
import {
  FIRST_REGION,
  getHostRegion,
  listRegionNodes,
  type Region,
  SECOND_REGION,
} from '../../cluster/regions.ts'
import { listHostAliases } from '../../project/network.ts'
import type { NetworkNames } from '../../verdict/record/plan.ts'
import type { Link } from './links.ts'

/**
 * The address and links of one host. A Toxiproxy container owns the host's network namespace, and
 * the server joins it, so address and links outlive the server. Each outgoing connection passes
 * through a link: a proxy on which a fault can add latency or drop connections.
 */
export type NetnsLayout = {
  readonly name: string
  readonly ip: string
  /** The port of the Vault API. Unused on the operator's host. */
  readonly port: number
  /** Entries of /etc/hosts: names resolve to the host's links. */
  readonly hosts: readonly string[]
  readonly links: readonly Link[]
  /** The DNS server for names that are not in `hosts`. */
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

/** Returns the loopback address of the link to a node. `index` counts from 0. */
export const getLinkIp = (index: number): string => `127.0.1.${index + 1}`

type LayoutOptions = {
  /** The n-th address of the stack's network. */
  readonly address: (n: number) => string
  /** `host:port` of LocalStack, as containers reach it. */
  readonly aws: string
  /** `host:port` of the Pushgateway. If unset, `pushgateway` resolves to a closed port. */
  readonly gateway: string | undefined
  readonly names: NetworkNames
  readonly hasSecondRegion: boolean
}

/** Docker assigns the lowest addresses to containers without a static one. */
const FIRST_ADDRESS = 1000

/** Returns the layout of each host, beginning with the node that is started first. */
export function layOutHosts(options: LayoutOptions): readonly NetnsLayout[] {
  const network = new Network(options)
  const layOutRegion = (region: Region) => [
    ...listRegionNodes(region, options.names).map((node) => network.node(node)),
    network.balancer(region),
  ]
  return [...network.regions.flatMap(layOutRegion), network.operator()]
}

/** Assigns the addresses of a stack, and describes each kind of host. */
class Network {
  readonly regions: readonly Region[]
  readonly #options: LayoutOptions
  readonly #allNodes: readonly string[]

  constructor(options: LayoutOptions) {
    this.#options = options
    this.regions = options.hasSecondRegion ? [FIRST_REGION, SECOND_REGION] : [FIRST_REGION]
    this.#allNodes = this.regions.flatMap((region) => listRegionNodes(region, options.names))
  }

  node(name: string): NetnsLayout {
    const { port, clusterPort } = this.#options.names
    const region = getHostRegion(name)
    const others = listRegionNodes(region, this.#options.names).filter((other) => other !== name)
    return {
      ...this.#host(name, port),
      hosts: [
        ...this.#buildHostEntries(name, this.#getIp(name)),
        ...others.flatMap((other) => this.#buildHostEntries(other, this.#linkIp(other))),
        `aws:${AWS_LINK}`,
        ...this.#publicName(this.#getIp(region.balancer)),
      ],
      links: [
        ...others.map((other) => this.#toNode(other, this.#linkIp(other))),
        ...others.map((other) => ({
          name: `raft-${other}`,
          listen: `${this.#linkIp(other)}:${clusterPort}`,
          upstream: `${this.#getIp(other)}:${clusterPort}`,
        })),
        this.#toAws('aws', AWS_LINK),
        // The server listens only on the node's address, but operators on a node use localhost.
        { ...this.#toNode(name, '127.0.0.1'), name: OWN_LINK },
      ],
    }
  }

  balancer(region: Region): NetnsLayout {
    const nodes = listRegionNodes(region, this.#options.names)
    return {
      ...this.#host(region.balancer, this.#options.names.publicPort),
      hosts: [
        ...nodes.flatMap((node) => this.#buildHostEntries(node, this.#linkIp(node))),
        ...this.#publicName(this.#getIp(region.balancer)),
      ],
      links: nodes.map((node) => this.#toNode(node, this.#linkIp(node))),
    }
  }

  /** The operator's host has links to both regions. */
  operator(): NetnsLayout {
    const { gateway, names, hasSecondRegion } = this.#options
    const toGateway = { name: 'pushgateway', listen: `${GATEWAY_LINK}:${GATEWAY_PORT}` }
    return {
      ...this.#host('operator', names.port),
      hosts: [
        ...this.#allNodes.flatMap((node, i) => this.#buildHostEntries(node, getLinkIp(i))),
        ...this.#publicName(BALANCER_LINK),
        ...(hasSecondRegion ? [`aws-west:${SECOND_AWS_LINK}`] : []),
        `aws:${AWS_LINK}`,
        `pushgateway:${GATEWAY_LINK}`,
      ],
      links: [
        ...this.#allNodes.map((node, i) => this.#toNode(node, getLinkIp(i))),
        ...(gateway === undefined ? [] : [{ ...toGateway, upstream: gateway }]),
        {
          name: 'balancer',
          listen: `${BALANCER_LINK}:${names.publicPort}`,
          upstream: `${this.#getIp(FIRST_REGION.balancer)}:${names.publicPort}`,
        },
        this.#toAws('aws', AWS_LINK),
        ...(hasSecondRegion ? [this.#toAws('aws-west', SECOND_AWS_LINK)] : []),
      ],
    }
  }

  #host(name: string, port: number): Omit<NetnsLayout, 'hosts' | 'links'> {
    const resolver = this.#options.hasSecondRegion && { dns: this.#getIp('dns') }
    return { name, ip: this.#getIp(name), port, ...resolver }
  }

  #getIp(name: string): string {
    const balancers = this.regions.map(({ balancer }) => balancer)
    const order = [...balancers, ...this.#allNodes, 'operator', 'dns']
    return this.#options.address(FIRST_ADDRESS + order.indexOf(name))
  }

  #linkIp(node: string): string {
    return getLinkIp(listRegionNodes(getHostRegion(node), this.#options.names).indexOf(node))
  }

  #toNode(node: string, ip: string): Link {
    const { port } = this.#options.names
    return {
      name: `api-${node}`,
      listen: `${ip}:${port}`,
      upstream: `${this.#getIp(node)}:${port}`,
    }
  }

  #toAws(name: string, ip: string): Link {
    return { name, listen: `${ip}:${AWS_PORT}`, upstream: this.#options.aws }
  }

  /** Maps every alias of a node in /etc/hosts, so that none resolves to the user's real cluster. */
  #buildHostEntries(node: string, ip: string): readonly string[] {
    return listHostAliases(node, this.#options.names).map((alias) => `${alias}:${ip}`)
  }

  /** Maps the public name in /etc/hosts. With two regions, the DNS server resolves it instead. */
  #publicName(ip: string): readonly string[] {
    const { hasSecondRegion, names } = this.#options
    return hasSecondRegion ? [] : [`${names.hostname}:${ip}`]
  }
}
