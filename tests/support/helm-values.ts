import { stringify } from 'yaml'
import { buildServerConfig } from '../../harness/cluster/vault/config.ts'
import { buildPodSandbox } from '../../harness/sandbox/kubernetes/local/install-vault.ts'
import { adaptValues } from '../../harness/sandbox/kubernetes/values.ts'

export const REGISTRATION = 'service_registration "kubernetes" {}'
export const LISTENER = 'listener "tcp" { address = ":8200" tls_disable = 1 }'

/** Adapts the text of a values file to the sandbox. */
export const adapt = (text: string) => adaptValues(text, 'values.yaml')

/** Returns the text of values that have this server configuration. */
export const withConfig = (config: unknown, server = {}, raft = {}) =>
  stringify({
    server: { ...server, ha: { enabled: true, raft: { enabled: true, config, ...raft } } },
  })

/** Returns the server configuration that a pod gets from the text of a values file. */
export const configFor = (text: string) =>
  buildServerConfig(
    buildPodSandbox({ product: 'vault', version: '2.0.1' }, adapt(text)),
    adapt(text),
  )
