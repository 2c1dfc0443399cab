import { z } from 'zod'

/** Why the sandbox differs from a user's file. */
export const REPLACEMENT_REASONS = {
  address: 'address',
  certificate: 'certificate',
  clients: "it would reject the drill's clients, or hide what the drill reads",
  compose: 'the drill does not use this key',
  harmless: 'it does not affect a recovery',
  logs: 'the drill reads the log',
  mlock: 'a container cannot lock memory',
  'node-id': 'each host has its own',
  'outside-service': 'not available in the sandbox',
  path: 'path',
  sandbox: 'needed by the sandbox',
  scenario: 'needed by the scenario',
  seal: "the sandbox's seal",
  secret: 'a secret',
  unread: 'with Raft, the chart reads only server.ha.raft.config',
}

/** A difference between one of the user's files and what the sandbox runs. */
export const Replacement = z.strictObject({
  file: z.string(),
  line: z.int().optional(),
  /** The setting's path, such as `storage.node_id` or `server.ha.replicas`. */
  setting: z.string(),
  /** The user's text, such as `node_id = "a"`, with secrets as `…`. Unset if the file lacks it. */
  written: z.string().optional(),
  /** The sandbox's text, with `<host>` and `<ip>` as placeholders. Unset if it is omitted. */
  used: z.string().optional(),
  reason: z.enum(Object.keys(REPLACEMENT_REASONS) as (keyof typeof REPLACEMENT_REASONS)[]),
  /** The name that the headline shows, if the replacement can change the result. */
  untested: z.string().optional(),
})
export type Replacement = z.infer<typeof Replacement>
