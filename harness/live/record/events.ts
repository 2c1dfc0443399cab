import { z } from 'zod'
import type { Moment } from '../../report/moments.ts'
import { type EventRules, names } from '../../verdict/record/allow-list.ts'
import { Ms } from '../../verdict/record/files.ts'
import { type Event, event } from '../../verdict/record/record.ts'

const LiveEvent = z.discriminatedUnion('type', [
  /** A note that a person typed during a watch. */
  event('remark', { text: z.string() }),
  /** A watched node has a new state, such as `leader`, `sealed` or `unreachable`. */
  event('node', { node: z.string(), state: z.string() }),
  /** In a watch, `sys/leader` named no leader, another one, or the same one with a new active time. */
  event('leader', { change: z.enum(['lost', 'replaced', 'reactivated']) }),
  /**
   * Dates a restored snapshot that is older than the watch. The snapshot was taken between the
   * newest restored version of the canary (`writtenAt`) and the next version (`nextBy`).
   */
  event('canary', { writtenAt: Ms, nextBy: Ms.optional() }),
  /** A stop condition was met during the repair of a live drill. The repair went on. */
  event('no-further-fault', { why: z.string() }),
  /** The user's node is repaired, and its data from before the fault stays on its host. */
  event('old-data', { node: z.string(), folder: z.string() }),
  /** The secrets of the clients could not be removed from the user's cluster. */
  event('left-behind', { path: z.string(), why: z.string() }),
])
type LiveEvent = z.infer<typeof LiveEvent>

declare module '../../verdict/record/record.ts' {
  interface EventGroups {
    live: LiveEvent
  }
}

const rules: EventRules<LiveEvent> = {
  // Keep remarks unredacted, because the user typed them for the record.
  remark: { text: (text) => text },
  node: names('node', 'state'),
  leader: names('change'),
  canary: {},
  'no-further-fault': { why: 'sentence' },
  'old-data': names('node', 'folder'),
  'left-behind': { path: 'name', why: 'sentence' },
}

/** The events that only live drills and watches record. */
export const LIVE_EVENTS = { schemas: LiveEvent.options, rules }

export function describeLiveEvent(happened: Event): Moment | undefined {
  const say = (text: string, tone: Moment['tone'] = 'plain') => ({ at: happened.at, text, tone })
  switch (happened.type) {
    case 'remark':
      return say(`note: ${happened.text}`)
    case 'node':
      return say(
        `${happened.node} is ${happened.state}`,
        ['leader', 'standby'].includes(happened.state) ? 'plain' : 'bad',
      )
    case 'no-further-fault':
      return say(`no further fault, because ${happened.why}. The repair goes on`, 'doubt')
    case 'leader':
      return say(`the cluster reports that its leader was ${happened.change}`)
    case 'old-data':
      return say(
        `the old data of ${happened.node} stays in ${happened.folder}, until you remove it`,
      )
    case 'left-behind':
      return say(`${happened.path} was not removed: ${happened.why}`, 'doubt')
    default:
      return undefined
  }
}
