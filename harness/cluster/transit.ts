import type { File } from '../lib/files.ts'
import type { Endpoint } from '../lib/http.ts'
import type { Secret } from '../lib/secret.ts'
import type { ClusterOptions } from '../verdict/record/plan.ts'
import type { AutoUnseal, KmsSeal } from './vault/adapt-config.ts'
import { TRANSIT, type TransitSeal } from './vault/transit.ts'

/** The unsealing server of a cluster with a transit seal. */
export type TransitData = {
  /** Its URL for the nodes and for the operator's host. */
  readonly address: string
  /** Where this host reaches it. */
  readonly endpoint: Endpoint & { readonly ca: string }
  readonly rootToken: Secret
  /** Its own seal has key shares. */
  readonly keys: readonly Secret[]
  /** The token that the nodes had at first. */
  readonly token: Secret
  /** With it, the operator creates a new token for the nodes. */
  readonly issuerToken: Secret
}

/** The address of the unsealing server in a plan, before it exists. */
export const ANY_TRANSIT_ADDRESS = 'https://<unsealing server>:8200'

/** The auto-unseal of a cluster with these options. `undefined`: key shares. */
export function autoUnsealFor(
  { seal = 'awskms' }: ClusterOptions,
  kms: KmsSeal,
  transit: TransitSeal = { address: ANY_TRANSIT_ADDRESS },
): AutoUnseal | undefined {
  return { awskms: kms, transit, shamir: undefined }[seal]
}

/** What must not appear in a file of a run. */
export const transitSecretsOf = (transit: TransitData | undefined): readonly Secret[] =>
  transit ? [transit.rootToken, transit.token, transit.issuerToken, ...transit.keys] : []

/** What a host needs to trust the unsealing server. */
export const transitFilesOf = (transit: TransitData | undefined): readonly File[] =>
  transit ? [{ path: TRANSIT.caFile, content: transit.endpoint.ca }] : []
