import { detectConfigSettings, detectKmsAlias } from '../../cluster/vault/config-findings.ts'
import type { ImpliedSetting } from '../../project/init.ts'
import { isStandalone, readValues } from './values.ts'

/**
 * Infers project settings from Helm values: product, version, size, public address and KMS key.
 * They are not validated. If a key occurs twice, the first result is the more reliable.
 * @throws {WrongInput} for a text that is not YAML
 */
export function inferSettingsFromValues(text: string): readonly ImpliedSetting[] {
  const user = readValues(text)
  const { image, ha, standalone, ingress, route, extraEnvironmentVars } = user.server ?? {}
  const finding = (key: string, from: string, value?: string | number) =>
    value ? [{ key, value, from: `server.${from}` }] : []
  const toHttpsUrl = (host?: string) => host && `https://${host}`
  const product = /openbao/.exec(image?.repository) ?? /vault/.exec(image?.repository)
  const version = /^v?(\d+\.\d+\.\d+)/.exec(image?.tag)?.[1] ?? image?.tag
  const keyId = extraEnvironmentVars?.VAULT_AWSKMS_SEAL_KEY_ID
  const config = isStandalone(user) ? standalone.config : (ha?.raft?.config ?? '')
  return [
    ...finding('server.product', 'image.repository', product?.[0]),
    ...finding('server.version', 'image.tag', version),
    ...(isStandalone(user)
      ? finding('server.nodes', 'standalone', 1)
      : finding('server.nodes', 'ha.replicas', ha?.replicas)),
    ...finding(
      'site.address',
      'ingress.hosts',
      ingress?.enabled && toHttpsUrl(ingress.hosts?.[0]?.host),
    ),
    ...finding('site.address', 'route.host', route?.enabled && toHttpsUrl(route.host)),
    ...(keyId ? [detectKmsAlias(String(keyId), 'VAULT_AWSKMS_SEAL_KEY_ID')] : []),
    ...detectConfigSettings(typeof config === 'string' ? config : JSON.stringify(config)),
  ]
}
