import { isTokenAccepted } from '../../vault/transit.ts'
import type { Condition } from './condition.ts'

export const SEAL_TOKEN_ACCEPTED: Condition = {
  id: 'seal-token-accepted',
  title: 'the unsealing server accepts the token of each node',
  prepare:
    ({ cluster }) =>
    async () => {
      const { api, tokenOf } = cluster.need('transit')
      for (const node of cluster.nodes) {
        const token = await tokenOf(node)
        cluster.secrets.push(token)
        if (!(await isTokenAccepted(api, token))) throw new Error(`it refuses that of ${node}`)
      }
      return cluster.nodes.join(', ')
    },
}
