import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

export type StoredObject = {
  readonly key: string
  readonly body: Buffer
  /** The upload time, in milliseconds since 1970. */
  readonly at: number
  readonly storageClass?: string
  /** A GET fails until the object is retrieved. */
  readonly isArchived?: boolean
  /** The object has a delete marker. It takes a place in a page of the listing, but is not in it. */
  readonly isDeleted?: boolean
}

/** An error of S3, or `empty` for the status 200 without a body. */
export type Trouble = readonly [status: number, code: string, message?: string] | 'empty'

/** @param key empty for a listing @param attempt counts the equal requests, from 1 */
type FindTrouble = (key: string, attempt: number) => Trouble | false

const PAGE_SIZE = 10

/** Starts a read-only bucket on loopback, with the states of S3 that LocalStack does not have. */
export async function startS3Mock(objects: readonly StoredObject[], findTrouble?: FindTrouble) {
  const attempts = new Map<string, number>()
  const downloaded = new Set<string>()
  const server = createServer(({ url = '', method, headers }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://s3')
    const key = decodeURIComponent(pathname).split('/').slice(2).join('/')
    const fail = (status: number, code: string, message = '') =>
      response.writeHead(status).end(tag('Error', tag('Code', code), tag('Message', message)))
    if (key === '' && !searchParams.has('list-type')) return fail(501, 'NotImplemented')
    const request = `${method} ${url} ${headers.range}`
    attempts.set(request, (attempts.get(request) ?? 0) + 1)
    const trouble = findTrouble?.(key, attempts.get(request) ?? 0)
    if (trouble === 'empty') return response.writeHead(200, { 'content-length': 0 }).end()
    if (trouble) return fail(...trouble)
    if (key === '') return response.end(listPage(objects, searchParams))
    const found = objects.find((each) => each.key === key && !each.isDeleted)
    if (found === undefined) return fail(404, 'NoSuchKey')
    if (method === 'GET') downloaded.add(key)
    if (method === 'GET' && found.isArchived) return fail(403, 'InvalidObjectState')
    const body = found.body.subarray(0, Number(headers.range?.split('-')[1] ?? Infinity) + 1)
    const about = {
      'content-length': body.length,
      'last-modified': new Date(found.at).toUTCString(),
    }
    return response.writeHead(headers.range ? 206 : 200, about).end(body)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    downloaded,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}

const tag = (name: string, ...content: readonly unknown[]): string =>
  `<${name}>${content.join('')}</${name}>`

function listPage(objects: readonly StoredObject[], query: URLSearchParams): string {
  const all = objects.filter(({ key }) => key.startsWith(query.get('prefix') ?? ''))
  const end = Number(query.get('continuation-token')) + PAGE_SIZE
  const rows = all
    .slice(end - PAGE_SIZE, end)
    .filter(({ isDeleted }) => !isDeleted)
    .map(({ key, body, at, storageClass = 'STANDARD' }) =>
      tag(
        'Contents',
        tag('Key', key),
        tag('LastModified', new Date(at).toISOString()),
        tag('ETag', hash('md5', body)),
        tag('Size', body.length),
        tag('StorageClass', storageClass),
      ),
    )
  const next = end < all.length ? tag('NextContinuationToken', end) : ''
  return tag('ListBucketResult', tag('IsTruncated', next !== ''), next, ...rows)
}
