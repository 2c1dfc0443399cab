/** The status codes of `sys/health`. Vault returns 474 for a standby without a leader. */
export const HEALTH: Readonly<Record<number, Health>> = {
  200: 'leader',
  429: 'standby',
  472: 'standby',
  473: 'standby',
  474: 'standby',
  501: 'uninitialized',
  503: 'sealed',
  530: 'removed',
}

export type Health = 'leader' | 'standby' | 'sealed' | 'uninitialized' | 'removed' | 'failing'
