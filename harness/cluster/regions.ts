import type { NetworkNames } from '../verdict/record/plan.ts'
import { REGION, REPLICA_REGION } from './aws/aws.ts'

/** An AWS region, and the name of the container of its load balancer. */
export type Region = {
  readonly name: typeof REGION | typeof REPLICA_REGION
  readonly balancer: string
}

export const FIRST_REGION: Region = { name: REGION, balancer: 'balancer' }
export const SECOND_REGION: Region = { name: REPLICA_REGION, balancer: 'west-balancer' }

const WEST_NODES: readonly string[] = ['west-1', 'west-2', 'west-3']

/** Lists the nodes of a region. The first region uses `site.hosts`. */
export const listRegionNodes = (region: Region, { hosts }: NetworkNames): readonly string[] =>
  region === SECOND_REGION ? WEST_NODES : hosts

export const getHostRegion = (netns: string): Region =>
  [...WEST_NODES, SECOND_REGION.balancer].includes(netns) ? SECOND_REGION : FIRST_REGION

/** Returns the DNS zone: `example.com` for both `vault.example.com` and `example.com`. */
export const getDnsZone = ({ hostname }: NetworkNames): string =>
  hostname.replace(/^[^.]+\.(?=.*\.)/, '')

/** Returns the DNS name of a region's load balancer, such as `lb.us-east-1.example.com`. */
export const getBalancerName = (region: Region, names: NetworkNames): string =>
  `lb.${region.name}.${getDnsZone(names)}`
