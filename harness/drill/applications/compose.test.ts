// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose has the same syntax
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readCompose } from './compose.ts'

const CHECK = 'healthcheck: { test: ready }'

function read(text: string, services?: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'compose-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const compose = join(folder, 'compose.yaml')
  writeFileSync(compose, text)
  return readCompose({ name: 'shop', compose, services }, { VAULT_ADDR: 'https://vault' })
}

const shop = (...lines: readonly string[]) =>
  `services:\n  shop:\n${['image: shop', ...lines].map((line) => `    ${line}\n`).join('')}`

test.each<[string, string, object]>([
  [
    'quotes group words',
    `command: sh -c 'a "b"' "c \\" d" e\\ f`,
    { command: ['sh', '-c', 'a "b"', 'c " d', 'e f'] },
  ],
  [
    'a variable of the drill is interpolated',
    'command: [$VAULT_ADDR, "${VAULT_ADDR}/v1"]',
    { command: ['https://vault', 'https://vault/v1'] },
  ],
  ['$$ is a dollar sign', 'command: [$$HOME]', { command: ['$HOME'] }],
  ['an unset variable has its default', 'user: ${DRILL_UNSET:-1000}', { user: '1000' }],
  [
    'a list of variables is read',
    'environment: [A=b=c, VAULT_ADDR, DRILL_UNSET]',
    { environment: { A: 'b=c', VAULT_ADDR: 'https://vault' } },
  ],
  ['a number is a text', 'environment: { A: 1 }', { environment: { A: '1' } }],
  [
    'a path may be read-only',
    'volumes: ["./run/:/run:ro"]',
    { mounts: [{ source: 'run', isPath: true, target: '/run', isReadOnly: true }] },
  ],
  [
    'the source of a bind mount is a path',
    'volumes: [{ type: bind, source: conf, target: /conf }]',
    { mounts: [{ source: 'conf', isPath: true }] },
  ],
  [
    'a name is no path',
    'volumes: [{ source: token, target: /run }]',
    { mounts: [{ source: 'token', isPath: false, isReadOnly: false }] },
  ],
])('%s', (_, line, service) => {
  expect(read(shop(CHECK, line)).services).toMatchObject([service])
})

test.each([
  ['{ test: a b }', { command: ['/bin/sh', '-c', 'a b'], withinMs: 5000 }],
  ['{ test: [CMD, a, b], timeout: 1m1.5s }', { command: ['a', 'b'], withinMs: 61_500 }],
])('the health check %s is read', (text, check) => {
  expect(read(shop(`healthcheck: ${text}`)).services[0]?.check).toEqual(check)
})

test('a merged mapping counts', () => {
  const text = `x-common: &common { restart: always }\n${shop(CHECK, '<<: *common')}`
  expect(read(text)).toMatchObject({ services: [{ restart: 'always' }], leftOut: [] })
})

test('the options of a mount that are left out are listed', () => {
  const mounts = [
    '{ type: tmpfs, target: /a }',
    '{ type: volume, target: /b, volume: { subpath: b } }',
  ]
  const { leftOut } = read(shop(CHECK, `volumes: [${mounts.join(', ')}]`))
  expect(leftOut.map(({ written }) => written)).toEqual(['volumes.0.type', 'volumes.1.volume'])
})

test('what is left out is listed with its line, and without its value', () => {
  const lines = ['healthcheck: { test: ready, retries: 3 }', 'privileged: true', 'depends_on: [db]']
  const { services, leftOut } = read(`${shop(...lines)}  db: { image: db }`, ['shop'])
  expect(services).toMatchObject([{ name: 'shop', dependsOn: {} }])
  expect(leftOut.map(({ line, written }) => `${line} ${written}`)).toEqual([
    '5 privileged',
    '4 healthcheck.retries',
    '6 depends_on.db',
  ])
})

test('the token of this shell is not interpolated', () => {
  process.env.VAULT_DRILL_TEST_TOKEN = 'real'
  onTestFinished(() => void delete process.env.VAULT_DRILL_TEST_TOKEN)
  expect(() => read(shop(CHECK, 'command: $VAULT_DRILL_TEST_TOKEN'))).toThrow('is not set')
})

test.each([
  ['no health check', shop(), ':1: services: no service has a health check'],
  ['a disabled one', shop('healthcheck: { test: a, disable: true }'), 'no service has a health'],
  [
    'a check without its form',
    shop('healthcheck: { test: [a] }'),
    ':4: services.shop.healthcheck.test: expected',
  ],
  [
    'no image',
    `services:\n  shop: { build: ., ${CHECK} }`,
    ':2: services.shop: vault-drill does not build images',
  ],
  [
    "the engine's socket",
    shop(CHECK, 'volumes: ["/var/run/docker.sock:/s"]'),
    ':5: services.shop.volumes[0]: /var/run/docker.sock is not a relative path inside',
  ],
  [
    'a path that leaves the folder',
    shop(CHECK, 'volumes: ["./a/../../b:/b"]'),
    'is not a relative path inside',
  ],
  ['the home folder', shop(CHECK, 'volumes: ["~/.aws:/b"]'), 'is not a relative path inside'],
  ['an unset variable', shop('healthcheck: { test: test $DRILL_UNSET }'), 'write $$DRILL_UNSET'],
  ['a nested variable', shop(CHECK, 'user: ${A:-${B}}'), 'is not supported'],
  ['a cycle', shop(CHECK, 'depends_on: [shop]'), 'this service depends on itself'],
  [
    'a wait for a missing check',
    `${shop(CHECK, 'depends_on: { a: { condition: service_healthy } }')}  a: { image: a }`,
    "shop waits for this service's health check",
  ],
  [
    'nested volumes of two services',
    `${shop(CHECK, 'volumes: ["./run:/r"]')}  a: { image: a, volumes: [".:/a"] }`,
    'the service a mounts the enclosing folder "."',
  ],
])('a file with %s is refused', (_, text, message) => {
  expect(() => read(text)).toThrow(message)
})

test('an unknown service is refused', () => {
  expect(() => read(shop(CHECK), ['shp'])).toThrow('there is no service "shp"; the file has: shop')
})

test('each of 60 services may depend on all earlier ones', () => {
  const names = Array.from({ length: 60 }, (_, i) => `s${i}`)
  const others = names.map(
    (name, i) => `  ${name}: { image: a, depends_on: [${names.slice(0, i)}] }`,
  )
  expect(read(shop(CHECK) + others.join('\n')).services).toHaveLength(61)
})
