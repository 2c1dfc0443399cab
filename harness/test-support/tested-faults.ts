/**
 * The kinds of faults that CI injects, witnesses and heals on a real cluster of each target:
 * `run/faults.contract.test.ts` and `run/kubernetes-faults.contract.test.ts`.
 */
export const TESTED_FAULTS = {
  docker: [
    ...['kill', 'stop', 'freeze', 'host-destroyed', 'step-down', 'seal', 'balancer-killed'],
    ...['isolated', 'partition', 'link-cut', 'one-way', 'clients-cut'],
    ...['packet-loss', 'latency', 'bandwidth'],
    ...['aws-unreachable', 'aws-error', 'kms-key-pending-deletion'],
    ...['data-disk-full', 'audit-disk-full', 'disk-hangs', 'data-file-damaged'],
    ...['certificate-expired', 'secrets-deleted', 'backup-damaged'],
    ...['audit-blocked', 'region-lost', 'job-fails'],
  ],
  // Kubernetes delays the restart of a container that has ended before, so the crash comes first.
  kubernetes: ['kill', 'pod-deleted', 'drained', 'host-lost', 'kms-key-pending-deletion'],
} as const
