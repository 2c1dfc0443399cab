import { once } from 'node:events'
import { connect } from 'node:net'
import { getErrorMessage } from '../../lib/error-message.ts'

/** An endpoint of a seal. */
export type Route = {
  readonly url: URL
  readonly port: number
  /** The port that the isolated server calls. */
  readonly portInside: number
}

/** Parses a URL, or a bare host as HTTPS. @throws unless the host is a name or an IPv4 address */
export function parseRoute(address: string): Route {
  const url = URL.parse(address.includes('://') ? address : `https://${address}`)
  if (url === null || !/^https?:$/.test(url.protocol) || !/^[\w.-]+$/.test(url.hostname)) {
    throw new Error('the address of the seal must be an HTTP URL with a name or an IPv4 address')
  }
  const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80)
  return { url, port, portInside: port }
}

/** @throws when this host cannot connect to the endpoint */
export async function checkRoute({ url, port }: Route): Promise<void> {
  const socket = connect(port, url.hostname)
  socket.setTimeout(10_000, () => socket.destroy(new Error('no response within 10 s')))
  try {
    await once(socket, 'connect')
  } catch (cause) {
    const why = (cause as NodeJS.ErrnoException).code ?? getErrorMessage(cause)
    throw new Error(
      `the seal at ${url.origin} is unreachable: ${why}. Run the test on a host that can reach it`,
      { cause },
    )
  } finally {
    socket.destroy()
  }
}
