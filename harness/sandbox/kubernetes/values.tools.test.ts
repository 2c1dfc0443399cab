/** Helm renders the templates in a server configuration. */

import { expect, test } from 'vitest'
import {
  adapt,
  configFor,
  LISTENER,
  REGISTRATION,
  withConfig,
} from '../../../tests/support/helm-values.ts'

test.each([
  [
    '{{ include "vault.fullname" $ }}-{{ $i }}.{{ $.Release.Name }}-internal',
    'vault-0.vault-internal vault-1.vault-internal vault-2.vault-internal',
  ],
  ['{{ $.Release.Name }}-1.{{ $.Release.Name }}-internal', 'vault-1.vault-internal'],
  ['prod-2.prod-internal.security.svc.cluster.local', 'vault-2.vault-internal'],
  ['prod-active', 'vault-active'],
  ['vault-0', 'vault-0'],
])('the values may join %s', (host, expected) => {
  const hcl = `storage "raft" {
      {{- range $i := until ${expected.split(' ').length} }}
      retry_join { leader_api_addr = "http://${host}:8200" }
      {{- end }}
    }
    ${LISTENER} ${REGISTRATION}`
  expect(
    configFor(withConfig(hcl))
      .match(/(?<=http:\/\/)[^:]+/g)
      ?.join(' '),
  ).toBe(expected)
})

test.each([
  [true, ['seal']],
  [false, []],
])('Helm decides about a seal whose condition is %s', (kms, seals) => {
  const seal = '{{ if .Values.server.kms }}seal "awskms" {}{{ end }}'
  const { config } = adapt(
    withConfig(`storage "raft" {} ${LISTENER} ${REGISTRATION} ${seal}`, { kms }),
  )
  expect(config.settings.slice(3).map(({ name }) => name)).toEqual(seals)
})

test.each(['{{ include "acme" . }}', '{{ acme }}', '{{ .Values.acme.key }}'])(
  '%s is refused with the reason, and without the rest of the text',
  (template) => {
    expect(() => adapt(withConfig(`token = "planted"\n${template}`))).toThrow(
      /^Helm (?!.*planted).*acme/,
    )
  },
)
