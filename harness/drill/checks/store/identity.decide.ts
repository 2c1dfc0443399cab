/** Reads the entities and groups in a bucket. The formats are those of `identity/types.proto`. */

import { snappyUncompressor } from 'hysnappy'
import { decodeFields, decodeInteger, decodeVarint } from '../../../lib/protobuf.ts'
import { concealFields, createItem, type Items } from './item.ts'
import type { Entry, Store } from './store.ts'

const ENTITY = { aliases: 1, id: 2, name: 3, metadata: 4, policies: 8, isDisabled: 11 }
const GROUP = { name: 2, policies: 3, parents: 4, members: 5, metadata: 6, alias: 11, type: 12 }
const ALIAS = { mount: 4, name: 7, custom: 12 }

const SNAPPY = 'S'.charCodeAt(0)
let uncompress: ReturnType<typeof snappyUncompressor> | undefined

/** Reads Snappy's framing format. A chunk has its type, its length in 3 bytes, and a checksum. */
function* readChunks(stream: Buffer): Generator<Uint8Array> {
  uncompress ??= snappyUncompressor()
  for (let at = 0, end = 0; at < stream.length; at = end) {
    end = at + 4 + stream.readUIntLE(at + 1, 3)
    const data = stream.subarray(at + 8, end)
    if (stream[at] === 0) yield uncompress(data, decodeVarint(data, 0)?.number ?? 0)
    if (stream[at] === 1) yield data
  }
}

function listMessages(store: Store, { storageKey }: Entry): readonly Buffer[] {
  const stored = store.read(storageKey)
  const bucket =
    stored?.[0] === SNAPPY ? Buffer.concat([...readChunks(stored.subarray(1))]) : stored
  // Each item of a bucket has its message in a `google.protobuf.Any`.
  return decodeFields(bucket, 2).flatMap((item) => decodeFields(decodeFields(item, 2)[0], 2))
}

const listTexts = (message: Buffer, field: number): readonly string[] =>
  decodeFields(message, field).map(String).sort()

/** Leaves out the metadata of an alias, which each login writes. */
const listAliases = (message: Buffer, field: number): readonly string[] =>
  decodeFields(message, field)
    .map((alias) => Object.values(ALIAS).map((each) => listTexts(alias, each)))
    .map(String)
    .sort()

export function readEntities(store: Store, entry: Entry): Items {
  const items = listMessages(store, entry).map((entity) => {
    const [name = ''] = listTexts(entity, ENTITY.name)
    const set = concealFields({
      policies: listTexts(entity, ENTITY.policies),
      metadata: listTexts(entity, ENTITY.metadata),
      disabled: decodeInteger(entity, ENTITY.isDisabled),
    })
    const isFree = /^entity[_-]/.test(name) && Object.keys(set).length === 0
    const own = { id: listTexts(entity, ENTITY.id), aliases: listAliases(entity, ENTITY.aliases) }
    const item = createItem({ noun: 'entity', isFree }, { ...set, ...concealFields(own) })
    return [`${entry.namespace}identity/entity/name/${name}`, item]
  })
  return Object.fromEntries(items)
}

export function readGroups(store: Store, entry: Entry): Items {
  const items = listMessages(store, entry).map((group) => {
    const [[name], [type]] = [listTexts(group, GROUP.name), listTexts(group, GROUP.type)]
    const fields = concealFields({
      type,
      policies: listTexts(group, GROUP.policies),
      metadata: listTexts(group, GROUP.metadata),
      alias: listAliases(group, GROUP.alias),
      parent_group_ids: listTexts(group, GROUP.parents),
      // Logins set the members of an external group.
      member_entity_ids: type === 'external' ? [] : listTexts(group, GROUP.members),
    })
    return [`${entry.namespace}identity/group/name/${name}`, createItem({ noun: 'group' }, fields)]
  })
  return Object.fromEntries(items)
}
