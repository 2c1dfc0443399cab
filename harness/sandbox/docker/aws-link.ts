import { AWS_PORT } from '../../cluster/aws/aws.ts'
import type { AwsError } from '../../cluster/capabilities.ts'
import type { Capabilities } from '../../cluster/cluster.ts'
import { probeAws } from '../../cluster/probe-aws.ts'
import type { Container } from '../engine/containers.ts'
import { AWS_LINK } from './layout.ts'
import { nameToxic } from './links.ts'
import type { DockerStack } from './stack.ts'

const LINK = 'aws'

/** Builds the capability that breaks a host's link to LocalStack, through the host's Toxiproxy. */
export const buildDockerAwsLink = (cluster: DockerStack): Capabilities['awsLink'] => ({
  async prepare(host) {
    await cluster.tools(host)
  },
  block(host, how, id) {
    if (how === 'refused') return cluster.links(host).setEnabled(LINK, false)
    return cluster.links(host).addToxic(LINK, {
      name: nameToxic(id),
      type: how === 'timeout' ? 'timeout' : 'reset_peer',
      stream: 'upstream',
      attributes: { timeout: 0 },
    })
  },
  unblock: (host, how, id) =>
    how === 'refused'
      ? cluster.links(host).setEnabled(LINK, true)
      : cluster.links(host).removeToxic(LINK, nameToxic(id)),
  async failWith(hosts, error, id) {
    const ip = await startErrorServer(cluster, error, id)
    for (const host of hosts) await cluster.links(host).setUpstream(LINK, `${ip}:${AWS_PORT}`)
  },
  async endFailure(hosts, id) {
    const links = cluster.data.namespaces.flatMap((netns) => netns.links)
    const { upstream = '' } = links.find(({ name }) => name === LINK) ?? {} // the same for all hosts
    for (const host of hosts) await cluster.links(host).setUpstream(LINK, upstream)
    await getErrorServer(cluster, id).remove()
  },
  probe: async (host) => probeAws(await cluster.tools(host), AWS_LINK),
})

const getErrorServer = (cluster: DockerStack, id: number): Container =>
  cluster.container(`aws-error-${id}`)

/** Starts a server that responds to every call with the error. Returns its IP address. */
async function startErrorServer(
  cluster: DockerStack,
  { status, type }: AwsError,
  id: number,
): Promise<string> {
  const { images, network } = cluster.data
  const container = await cluster.create({
    name: getErrorServer(cluster, id).name,
    image: images.haproxy,
    command: ['-W', '-db', '-f', '/etc/haproxy/haproxy.cfg'],
    files: [
      {
        path: '/etc/haproxy/haproxy.cfg',
        content: `defaults
    mode http
    timeout client 5s
frontend aws
    bind :${AWS_PORT}
    http-request return status ${status} content-type application/x-amz-json-1.1 hdr x-amzn-errortype ${type} string '{"__type":"${type}"}'
`,
      },
    ],
  })
  await container.start()
  const { NetworkSettings } = await container.raw.inspect()
  return NetworkSettings.Networks[network]?.IPAddress ?? ''
}
