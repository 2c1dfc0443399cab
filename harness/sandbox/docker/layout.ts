import { AWS_PORT, findS3Port, listS3Hosts } from '../../cluster/aws/aws.ts'
import { FIRST_REGION, listRegionNodes, listRegions, type Region } from '../../cluster/regions.ts'
import { listHostAliases } from '../../project/network.ts'
import type { NetworkNames, SiteNames } from '../../spec/site-names.ts'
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

/** The name of the proxy through which a node reaches its own API at localhost. */
export const OWN_LINK = 'own'
/** The name of the proxy for the site's own S3 address. It leads into the link `aws`, with its faults. */
export const SITE_S3_LINK = 's3'
export const AWS_LINK = '127.0.2.1'
const GATEWAY_LINK = '127.0.2.2'
const SECOND_AWS_LINK = '127.0.2.3'
const S3_LINK = '127.0.2.4'
const BALANCER_LINK = '127.0.1.100'

/** Returns the loopback address of the link to a node. `index` counts from 0. */
export const getLinkIp = (index: number): string => `127.0.1.${index + 1}`

/** Lists the addresses at which the nodes of a region reach each other. */
export const listLinkIps = (nodes: readonly string[]) => nodes.map((_, i) => getLinkIp(i))

type LayoutOptions = {
  /** The n-th address of the stack's network. */
  readonly address: (n: number) => string
  /** `host:port` of LocalStack, as containers reach it. */
  readonly aws: string
  /** `host:port` of the Pushgateway. If unset, `pushgateway` resolves to a closed port. */
  readonly gateway: string | undefined
  readonly names: NetworkNames & Pick<SiteNames, 's3Origins'>
  readonly hasSecondRegion: boolean
}

/** Static IP addresses begin at this offset, because Docker assigns the lowest ones dynamically. */
const FIRST_ADDRESS = 1000

/** Returns the layout of each host, beginning with the node that is started first. */
export function layOutHosts(options: LayoutOptions): readonly NetnsLayout[] {
  const { address, aws, gateway, names, hasSecondRegion } = options
  const regions = listRegions(hasSecondRegion)
  const allNodes = regions.flatMap((region) => listRegionNodes(region, names))
  const order = [...regions.map(({ balancer }) => balancer), ...allNodes, 'operator', 'dns']
  const getIp = (name: string) => address(FIRST_ADDRESS + order.indexOf(name))
  const resolver = hasSecondRegion && { dns: getIp('dns') }
  const place = (name: string, port: number) => ({ name, ip: getIp(name), port, ...resolver })

  const link = (name: string, { host, ip }: Route, port: number): Link => ({
    name,
    listen: `${ip}:${port}`,
    upstream: `${getIp(host)}:${port}`,
  })
  const linkApi = (route: Route) => link(`api-${route.host}`, route, names.port)
  const linkAws = (name: string, ip: string) => ({
    name,
    listen: `${ip}:${AWS_PORT}`,
    upstream: aws,
  })
  const s3Hosts = listS3Hosts(names).map((host) => `${host}:${S3_LINK}`)
  const s3Port = findS3Port(names)
  const s3Links: readonly Link[] = s3Port
    ? [{ name: SITE_S3_LINK, listen: `${S3_LINK}:${s3Port}`, upstream: `${AWS_LINK}:${AWS_PORT}` }]
    : []
  // /etc/hosts has every alias of a node, so that none resolves to the user's real cluster.
  const mapAliases = ({ host, ip }: Route) =>
    listHostAliases(host, names).map((alias) => `${alias}:${ip}`)
  // With two regions, the DNS server resolves the public name.
  const mapPublicName = (ip: string) => (hasSecondRegion ? [] : [`${names.hostname}:${ip}`])

  function layOutRegion(region: Region): readonly NetnsLayout[] {
    const routes = assignRoutes(listRegionNodes(region, names))
    const publicName = mapPublicName(getIp(region.balancer))
    const nodes = routes.map(({ host }) => {
      const others = routes.filter((other) => other.host !== host)
      const aliases = [{ host, ip: getIp(host) }, ...others].flatMap(mapAliases)
      return {
        ...place(host, names.port),
        hosts: [...aliases, `aws:${AWS_LINK}`, ...s3Hosts, ...publicName],
        links: [
          ...others.map(linkApi),
          ...others.map((other) => link(`raft-${other.host}`, other, names.clusterPort)),
          linkAws('aws', AWS_LINK),
          ...s3Links,
          // The server listens only on the node's address, but operators on a node use localhost.
          link(OWN_LINK, { host, ip: '127.0.0.1' }, names.port),
        ],
      }
    })
    const balancer = {
      ...place(region.balancer, names.publicPort),
      hosts: [...routes.flatMap(mapAliases), ...publicName],
      links: routes.map(linkApi),
    }
    return [...nodes, balancer]
  }

  // The operator's host has links to both regions.
  const toGateway = { name: 'pushgateway', listen: `${GATEWAY_LINK}:${GATEWAY_PORT}` }
  const operator = {
    ...place('operator', names.port),
    hosts: [
      ...assignRoutes(allNodes).flatMap(mapAliases),
      ...mapPublicName(BALANCER_LINK),
      ...(hasSecondRegion ? [`aws-west:${SECOND_AWS_LINK}`] : []),
      `aws:${AWS_LINK}`,
      ...s3Hosts,
      `pushgateway:${GATEWAY_LINK}`,
    ],
    links: [
      ...assignRoutes(allNodes).map(linkApi),
      ...(gateway === undefined ? [] : [{ ...toGateway, upstream: gateway }]),
      link('balancer', { host: FIRST_REGION.balancer, ip: BALANCER_LINK }, names.publicPort),
      linkAws('aws', AWS_LINK),
      ...s3Links,
      ...(hasSecondRegion ? [linkAws('aws-west', SECOND_AWS_LINK)] : []),
    ],
  }
  return [...regions.flatMap(layOutRegion), operator]
}

/** A destination, and the address at which a host reaches it. */
type Route = { readonly host: string; readonly ip: string }

const assignRoutes = (nodes: readonly string[]): readonly Route[] =>
  nodes.map((host, i) => ({ host, ip: getLinkIp(i) }))
