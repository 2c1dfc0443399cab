import type { NetworkNames } from '../verdict/record/plan.ts'
import { REGION, REPLICA_REGION } from './aws/aws.ts'

/** A region and its load balancer's container. Host names are unique in the stack. */
export type Region = {
  readonly name: typeof REGION | typeof REPLICA_REGION
  readonly balancer: string
}

export const FIRST_REGION: Region = { name: REGION, balancer: 'balancer' }
export const SECOND_REGION: Region = { name: REPLICA_REGION, balancer: 'west-balancer' }

const WEST_NODES: readonly string[] = ['west-1', 'west-2', 'west-3']

/** The nodes of a region. The first region has the hosts of the site. */
export const nodesIn = (region: Region, { hosts }: NetworkNames): readonly string[] =>
  region === SECOND_REGION ? WEST_NODES : hosts

export const regionOf = (netns: string): Region =>
  [...WEST_NODES, SECOND_REGION.balancer].includes(netns) ? SECOND_REGION : FIRST_REGION

/** The DNS zone: `example.com` for `vault.example.com`, and for `example.com` itself. */
export const zoneOf = ({ hostname }: NetworkNames): string =>
  hostname.replace(/^[^.]+\.(?=.*\.)/, '')

/** The DNS name of a region's load balancer, such as `lb.us-east-1.example.com`. */
export const balancerNameOf = (region: Region, names: NetworkNames): string =>
  `lb.${region.name}.${zoneOf(names)}`
