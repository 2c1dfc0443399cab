import type { Drill } from 'vault-drill'
import { HOME } from '../../harness/lib/files.ts'

/** Does the first, manual step of `renew-certificate`: it issues a new certificate for a node. */
export async function bringCertificate({ cluster }: Drill, node: string): Promise<void> {
  const files = await cluster
    .need('certificates')
    .issue(node, `${HOME}/runbook/work/renew-certificate`)
  await (await cluster.operator()).put(files)
}
