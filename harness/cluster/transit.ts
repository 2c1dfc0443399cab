import type { File } from '../lib/files.ts'
import { type Endpoint, HttpClient } from '../lib/http.ts'
import type { Secret } from '../lib/secret.ts'
import type { ClusterOptions } from '../spec/cluster-options.ts'
import type { AutoUnseal, KmsSeal } from './vault/adapt-config.ts'
import { VaultApi } from './vault/api.ts'
import { TRANSIT, type TransitSeal } from './vault/transit.ts'

/** The unsealing server of a cluster with a transit seal. */
export type TransitData = {
  /** The URL that the nodes and the operator's host use. */
  readonly address: string
  /** Where this host reaches the unsealing server. */
  readonly endpoint: Endpoint & { readonly ca: string }
  readonly rootToken: Secret
  /** The key shares of the unsealing server itself, which has a Shamir seal. */
  readonly keys: readonly Secret[]
  /** The token that the nodes were initially configured with. */
  readonly token: Secret
  /** The token with which the operator creates new tokens for the nodes. */
  readonly issuerToken: Secret
}

/** A placeholder for plans, which are made before the unsealing server has an address. */
export const ANY_TRANSIT_ADDRESS = 'https://<unsealing server>:8200'

/** Returns the auto-unseal that the options select, or `undefined` for a Shamir seal. */
export function chooseAutoUnseal(
  { seal = 'awskms' }: ClusterOptions,
  kms: KmsSeal,
  transit: TransitSeal = { address: ANY_TRANSIT_ADDRESS },
): AutoUnseal | undefined {
  return { awskms: kms, transit, shamir: undefined }[seal]
}

/** Lists the files that a host needs to trust the unsealing server. */
export const listTransitFiles = (transit: TransitData | undefined): readonly File[] =>
  transit ? [{ path: TRANSIT.caFile, content: transit.endpoint.ca }] : []

export const createTransitApi = (endpoint: Endpoint): VaultApi =>
  new VaultApi('the unsealing server', new HttpClient(endpoint, { keepAlive: false }))
