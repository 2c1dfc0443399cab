import { Secret } from '../lib/secret.ts'
import { seconds } from '../lib/time.ts'
import { until } from '../lib/until.ts'
import { loadProject } from '../project/project.ts'
import type { Cluster } from './cluster.ts'

/** A shorter value, or a plain word, also occurs in logs and titles. It cannot be masked. */
const isMaskable = (value: string): boolean => value.length >= 8 && !/^[A-Za-z][a-z]*$/.test(value)

/**
 * Writes `server.secrets` of the project file, and mounts a KV version 2 engine where one is missing.
 * The values are masked in all output from then on. It needs a healthy cluster.
 */
export async function seedSecrets(cluster: Cluster): Promise<void> {
  const { secrets } = cluster.data.options
  if (secrets === undefined) return
  const root = cluster.vault('balancer')
  for (const [path, data] of Object.entries(loadProject(secrets.project).server.secrets ?? {})) {
    const values = Object.values(data).map(String).filter(isMaskable)
    cluster.secrets.push(...values.map((value) => new Secret(value)))
    const [mount, ...rest] = path.split('/')
    const write = async () => {
      const { data: mounts } = await root.call<{ data: object }>('GET', 'sys/mounts')
      if (!Object.hasOwn(mounts, `${mount}/`)) {
        const body = { type: 'kv', options: { version: '2' } }
        await root.call('POST', `sys/mounts/${mount}`, { body })
      }
      // Just after the mount, writes fail with "Upgrading from non-versioned to versioned data".
      await root.call('POST', `${mount}/data/${rest.join('/')}`, { body: { data } })
    }
    await until(`${path} is written`, write, { withinMs: seconds(20) })
  }
}
