import { type Drill, NotYet } from 'vault-drill'

/** Waits until all servers have started again, and are sealed. */
export async function waitUntilSealed({ cluster, until }: Drill): Promise<void> {
  const areSealed = async () => {
    const states = [...(await cluster.healths()).values()]
    if (states.some((each) => each !== 'sealed')) throw new NotYet(states.join(', '))
    return true
  }
  await until('all nodes are sealed', areSealed, `${cluster.names.service.restartSec + 60}s`)
}
