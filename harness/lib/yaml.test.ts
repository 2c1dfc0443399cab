import { expect, test } from 'vitest'
import { DamagedYaml, parseYaml } from './yaml.ts'

/** `~` stands for a non-breaking space. */
const listErrors = (text: string) => parseYaml(text.replaceAll('~', '\u00A0'))[0].errors

test.each([
  'summary: Vault is sealed~',
  'summary: voir ticket~#12',
  'summary: Note:~sealed',
  'summary: 警告:\u3000Vault',
  'summary: 5~min',
  'name: Étape 1~:~restaurer',
  '- Étape 1~:~restaurer',
])('%j is text', (text) => expect(listErrors(text)).toEqual([]))

test.each([
  'a:~1',
  'a~: 1',
  'a: ~1',
  'a:\n~~b: 1',
  'a:\n  b:~1',
  'a:\n  -~b',
  '- name:~a',
  'enabled: false~',
  'replicas: 5~# odd',
])('%j is refused for its space', (text) => {
  expect(listErrors(text)[0]?.message).toContain('a non-breaking space (U+00A0)')
})

test.each([
  ['spec:\n\tsuspend: true\n', true],
  ['spec:\n  args: [\n\t\t"vault",\n\t\t"status"\n  ]\n', false],
  ['spec:\n  labels: {\n\t\ta: b\n  }\n', false],
])('whether the tab in %j is damage for each parser is %s', (text, isDamage) => {
  expect(listErrors(text).some((error) => error instanceof DamagedYaml)).toBe(isDamage)
})
