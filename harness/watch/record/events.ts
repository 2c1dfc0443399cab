import { z } from 'zod'
import { Ms } from '../../lib/schemas.ts'
import type { Moment } from '../../report/moments.ts'
import { type EventRules, names } from '../../verdict/record/allow-list.ts'
import { type Event, event } from '../../verdict/record/record.ts'

const WatchEvent = z.discriminatedUnion('type', [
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
  /** The secrets of the clients could not be removed from the user's cluster. */
  event('left-behind', { path: z.string(), why: z.string() }),
])
type WatchEvent = z.infer<typeof WatchEvent>

declare module '../../verdict/record/record.ts' {
  interface EventGroups {
    watch: WatchEvent
  }
}

const rules: EventRules<WatchEvent> = {
  // Keep remarks unredacted, because the user typed them for the record.
  remark: { text: (text) => text },
  node: names('node', 'state'),
  leader: names('change'),
  canary: {},
  'left-behind': { path: 'name', why: 'sentence' },
}

/** The events that only watches record. */
export const WATCH_EVENTS = { schemas: WatchEvent.options, rules }

export function describeWatchEvent(happened: Event): Moment | undefined {
  const say = (text: string, tone: Moment['tone'] = 'plain') => ({ at: happened.at, text, tone })
  switch (happened.type) {
    case 'remark':
      return say(`note: ${happened.text}`)
    case 'node':
      return say(
        `${happened.node} is ${happened.state}`,
        ['leader', 'standby'].includes(happened.state) ? 'plain' : 'bad',
      )
    case 'leader':
      return say(`the cluster reports that its leader was ${happened.change}`)
    case 'left-behind':
      return say(`${happened.path} was not removed: ${happened.why}`, 'doubt')
    default:
      return undefined
  }
}
