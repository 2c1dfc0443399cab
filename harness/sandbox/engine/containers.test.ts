import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { demultiplex, findEndpoint, isDockerError, splitByVolume } from './containers.ts'

const piece = (text: string, stream: 1 | 2 = 1): Buffer => {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0])
  header.writeUInt32BE(Buffer.byteLength(text), 4)
  return Buffer.concat([header, Buffer.from(text)])
}

const joined = async (chunks: readonly Buffer[]) => (await buffer(demultiplex(chunks))).toString()

test('a log of 100,000 lines is read', async () => {
  const lines = Buffer.concat(Array.from({ length: 100_000 }, () => piece('a\n')))
  expect(await joined([lines])).toHaveLength(200_000)
})

test('both streams are joined, wherever the network has cut them', async () => {
  const all = Buffer.concat([piece('one\n'), piece('two\n', 2), piece('three\n')])
  for (let cut = 0; cut <= all.length; cut++) {
    expect(await joined([all.subarray(0, cut), all.subarray(cut)])).toBe('one\ntwo\nthree\n')
  }
})

test.each([
  ['Docker has no space left', 'no space left on device', true],
  ['a server waits for its disk', 'PID 4632 is zombie and can not be killed', false],
])('whether it is a failure of Docker that %s', (_, message, isIt) => {
  const refused = Object.assign(new Error(message), { statusCode: 500 })
  expect(isDockerError(new Error('it does not stop', { cause: refused }))).toBe(isIt)
})

const inspected = (PortBindings: object | null, Ports: object | null, IPAddress = '10.0.0.2') =>
  ({
    HostConfig: { PortBindings },
    NetworkSettings: { Ports, Networks: { a: { IPAddress } } },
  }) as never
const PUBLISHED = { '8200/tcp': [{ HostPort: '' }] }

test.for([
  ['a published port', inspected(PUBLISHED, { '8200/tcp': [{ HostPort: '4' }] }), '127.0.0.1', 4],
  ['a container that publishes nothing', inspected(null, { '8200/tcp': null }), '10.0.0.2', 8200],
] as const)('%s is reached at its endpoint', ([, seen, host, port]) => {
  expect(findEndpoint(seen, 8200)).toEqual({ host, port })
})

test.for([
  ['the engine lists no ports yet', inspected(PUBLISHED, null), 'no host port'],
  ['the port has no binding yet', inspected(PUBLISHED, { '8200/tcp': [] }), 'no host port'],
  ['its binding is still empty', inspected(PUBLISHED, PUBLISHED), 'no host port'],
  ['only another port is published', inspected({ '53/udp': [] }, {}), 'publishes only 53/udp'],
  ['the container has no address yet', inspected({}, {}, ''), 'no address'],
] as const)('there is no endpoint while %s', ([, seen, message]) => {
  expect(() => findEndpoint(seen, 8200)).toThrow(message)
})

test('each file of a new container is uploaded to the innermost volume that holds it', () => {
  const uploads = splitByVolume({
    volumes: { inner: '/etc/a/b', outer: '/etc/a', unused: '/opt:ro' },
    files: ['/etc/a/b/c', '/etc/a/d', '/etc/ab'].map((path) => ({ path, content: '' })),
    folders: [{ path: '/etc/a' }],
  })
  expect(
    uploads.map(({ root, files, folders }) => [
      root,
      [...folders, ...files].map(({ path }) => path),
    ]),
  ).toEqual([
    ['/', ['/etc/a', '/etc/ab']],
    ['/etc/a', ['/etc/a/d']],
    ['/etc/a/b', ['/etc/a/b/c']],
  ])
})
