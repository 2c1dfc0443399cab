/** Says what a restore has lost in a drill, and what it reverts in general. */

import chalk from 'chalk'
import { align } from '../lib/columns.ts'
import { formatMs } from '../lib/time.ts'
import type { LossEffect } from '../verdict/record/losses.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import type { Section } from './section.ts'

export const REMEDIES = 'docs/guides/losses.md'

type Words = {
  /** What the effect means for one item, and for several. */
  readonly one: string
  readonly many: string
  /** The routine change that has this effect. */
  readonly routine?: string
  /** The heading of the remedy in {@link REMEDIES}. */
  readonly anchor: string
}

export const WORDS: Readonly<Record<LossEffect, Words>> = {
  'key-lost': {
    one: 'data that was encrypted with it cannot be decrypted',
    many: 'data that was encrypted with them cannot be decrypted',
    routine: 'key rotations, so newer data cannot be decrypted',
    anchor: 'keys',
  },
  'revocation-lost': {
    one: 'it was revoked, and is valid again',
    many: 'they were revoked, and are valid again',
    routine: 'revocations, so those certificates are valid again',
    anchor: 'revocations',
  },
  'certificate-lost': {
    one: 'Vault cannot revoke it by its serial number',
    many: 'Vault cannot revoke them by their serial numbers',
    anchor: 'revocations',
  },
  'login-lost': {
    one: 'it is refused',
    many: 'they are refused',
    routine: 'new secret IDs, which are refused afterwards',
    anchor: 'logins',
  },
  'login-back': { one: 'it is valid again', many: 'they are valid again', anchor: 'revocations' },
  'password-back': {
    one: 'the old password is valid again',
    many: 'the old passwords are valid again',
    routine: 'new passwords, so the old ones are valid again',
    anchor: 'settings',
  },
  'lease-lost': {
    one: 'Vault neither renews nor revokes it',
    many: 'Vault neither renews nor revokes them',
    anchor: 'leases',
  },
  'secret-lost': {
    one: 'its value is lost',
    many: 'their values are lost',
    routine: 'writes, so secrets have their earlier values',
    anchor: 'secrets',
  },
  lost: { one: 'it is missing', many: 'they are missing', anchor: 'settings' },
  reverted: {
    one: 'it has its earlier settings',
    many: 'they have their earlier settings',
    anchor: 'settings',
  },
  back: { one: 'it exists again', many: 'they exist again', anchor: 'settings' },
}

/** The terminal shows this many lines of each part. */
const SHOWN = 6

/** @param rpoMs the time that a restore reverts; by default the run's RPO */
export function listLossSections(
  { losses, objectives }: Pick<Verdict, 'losses' | 'objectives'>,
  rpoMs = findRpo(objectives),
): readonly Section[] {
  if (losses === undefined) return []
  const link = (effect: LossEffect) => `${REMEDIES}#${WORDS[effect].anchor}`
  const lost = losses.lost.map(({ mount, effect, text, count }) => {
    return [mount, `${text}: ${WORDS[effect][count === 1 ? 'one' : 'many']}`, link(effect)]
  })
  const reverted = losses.reverted.map(({ mount, effect }) => {
    return [mount, WORDS[effect].routine ?? 'changes', link(effect)]
  })
  const refused = losses.refused.map(({ mount, why }) => [mount, why])
  const verb = lost.length > 0 ? 'also reverts' : 'reverts'
  const time = rpoMs === undefined ? 'the newest' : `the last ${formatMs(rpoMs)} of`
  return [
    toSection('Lost in this drill', ['Mount', 'Loss', 'Remedy'], lost),
    toSection(`A restore ${verb} ${time}`, ['Mount', 'Changes', 'Remedy'], reverted),
    toSection('These mounts refused a test change', ['Mount', 'Reason'], refused),
  ]
}

/** Without the assumed backup interval, an RPO says nothing about a real restore. */
function findRpo(objectives: Verdict['objectives']): number | undefined {
  const times = objectives.flatMap(({ kind, isInformational, assumedMs, value }) =>
    kind === 'rpo' && !isInformational && assumedMs && value ? value : [],
  )
  return times.length > 0 ? Math.max(...times) : undefined
}

function toSection(title: string, columns: readonly string[], rows: readonly string[][]): Section {
  const shown = rows.length > SHOWN + 1 ? rows.slice(0, SHOWN) : rows
  const cells = shown.map(([mount = '', text, link]) => [
    mount,
    link ? `${text}  ${chalk.dim(`[${link}]`)}` : `${text}`,
  ])
  const more = shown === rows ? [] : [`… and ${rows.length - SHOWN} more: see the report`]
  const lines = [title, ...[...align(cells), ...more].map((line) => `  ${line}`)]
  return { title, style: 'losses', columns, rows, lines }
}
