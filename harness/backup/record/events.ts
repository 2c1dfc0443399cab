import { z } from 'zod'
import { type EventRules, names } from '../../verdict/record/allow-list.ts'
import { event } from '../../verdict/record/record.ts'
import { Contents } from './contents.ts'
import { Listing } from './listing.ts'
import { CLUSTER_RULES, EXPECTED_RULES, INVENTORY_RULES, VERSION_RULES } from './plan.ts'

const BackupEvent = z.discriminatedUnion('type', [
  /** What a snapshot test read from the restored server. `--upgrade-to` adds a second event. */
  event('contents', Contents.shape),
  /** `snapshot rpo` has listed a backup location. */
  event('listing', Listing.shape),
])
type BackupEvent = z.infer<typeof BackupEvent>

declare module '../../verdict/record/record.ts' {
  interface EventGroups {
    backup: BackupEvent
  }
}

const rules: EventRules<BackupEvent> = {
  contents: {
    ...names('clusterId', 'upgrade', 'access'),
    mounts: {
      ...names('id', 'namespace', 'path', 'type'),
      secrets: {},
      probe: {
        outcome: 'name',
        text: 'sentence',
        items: {
          ...names('id', 'outcome', 'noun'),
          name: 'sentence',
          text: 'sentence',
          versions: VERSION_RULES,
        },
      },
      expiries: names('kind'),
    },
    entries: { named: { name: 'sentence', why: 'sentence' } },
    sealedNamespaces: names('id', 'path'),
    policies: { refused: { name: 'name', why: 'sentence' } },
  },
  listing: {
    ...names('role', 'location'),
    files: {
      ...names('name', 'digest', 'content'),
      is: 'sentence',
      inventory: INVENTORY_RULES,
      cluster: CLUSTER_RULES,
    },
    downloads: {},
    protection: { ...names('versioning', 'objectLock'), defaultRetention: names('mode') },
    expected: EXPECTED_RULES,
  },
}

/** The events that only snapshot tests and RPO measurements record. */
export const BACKUP_EVENTS = { schemas: BackupEvent.options, rules }
