import { AWS_PORT } from './aws/aws.ts'
import type { Shell } from './shell.ts'

/**
 * Calls LocalStack from a host that has Python.
 * @param address where that host reaches LocalStack
 * @returns the HTTP status line, or the name of the socket error
 */
export async function probeAws(host: Pick<Shell, 'script'>, address: string): Promise<string> {
  const code = `import socket
try:
    c = socket.create_connection(("${address}", ${AWS_PORT}), 2); c.settimeout(2)
    c.sendall(b"GET /_localstack/health HTTP/1.0\\r\\n\\r\\n")
    print(c.recv(200).decode().split("\\r\\n")[0] or "closed")
except OSError as error:
    print(type(error).__name__)`
  return (await host.script(`python3 -c '${code}'`)).trim()
}
