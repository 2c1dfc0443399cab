import { serveZone, servingRegion } from '../../cluster/dns.ts'
import { done, type Stub } from './stub.ts'

export const ec2: Stub<readonly string[]> = {
  names: ['ec2'],
  parse: (args) => args,
  async run(_, { docker }) {
    const states = docker.allNodes.map(async (node) => {
      return `${node}\t${(await docker.isThere(node)) ? 'running' : 'terminated'}\ti-${node}\n`
    })
    return done((await Promise.all(states)).join(''))
  },
}

/** Makes the DNS server serve the records that a procedure has changed. */
export const route53: Stub<readonly string[]> = {
  names: ['route53'],
  parse: (args) => args,
  async run(_, { docker, events }) {
    await serveZone(docker)
    const { region, nodes } = await servingRegion(docker)
    events.add({ type: 'dns', region: region.name, nodes })
    return done('')
  },
}
