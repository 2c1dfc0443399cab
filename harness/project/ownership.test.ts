import { expect, test } from 'vitest'
import { findForeign, type User } from './ownership.ts'

const [ROOT, ADA, EVE] = [0, 1000, 1001]
const SUDO = { uid: ROOT, sudoUid: '1000' }

type Owners = readonly [folder: number, file: number, target?: number]

function find(
  user: User,
  [uid, file, target = file]: Owners,
  isWorkingDirectory: boolean,
  mode: number,
) {
  const folder = { path: 'folder', uid, mode, isWorkingDirectory }
  const files = [
    { path: 'file', uid: file },
    { path: 'target', uid: target },
  ]
  return findForeign({ folder, files }, user)?.path
}

test.each<[what: string, user: User, owners: Owners, foreign: string | undefined]>([
  ["the user's project", { uid: ADA }, [ADA, ADA], undefined],
  ["another user's file", { uid: ADA }, [ADA, EVE], 'file'],
  ["another user's folder", { uid: ADA }, [EVE, ADA], 'folder'],
  ["a link to another user's file", { uid: ADA }, [ADA, ADA, EVE], 'target'],
  ["another user's link to the user's file", { uid: ADA }, [ADA, EVE, ADA], 'file'],
  ["root's project", { uid: ADA }, [ROOT, ROOT], 'file'],
  ["a user's project for root", { uid: ROOT }, [ADA, ADA], 'file'],
  ['the project of the caller of sudo', SUDO, [ADA, ADA], undefined],
  ["root's project with sudo", SUDO, [ROOT, ROOT], undefined],
  ["a third user's project with sudo", SUDO, [EVE, EVE], 'file'],
  ["the caller's project with sudo to a user", { ...SUDO, uid: EVE }, [ADA, ADA], 'file'],
])('in a parent folder, the foreign part of %s', (_, user, owners, foreign) => {
  expect(find(user, owners, false, 0o755)).toBe(foreign)
})

test.each<[what: string, user: User, owners: Owners, mode: number, foreign: string | undefined]>([
  ["a CI container's checkout", { uid: ROOT }, [EVE, EVE], 0o755, undefined],
  ['a checkout that everyone can write to', { uid: ADA }, [ROOT, ROOT], 0o777, undefined],
  ["a colleague's file in a team's folder", { uid: ADA }, [ROOT, EVE], 0o2775, undefined],
  ["the user's file in /tmp", { uid: ADA }, [ROOT, ADA], 0o1777, undefined],
  ["another user's file in /tmp", { uid: ROOT }, [ROOT, EVE], 0o1777, 'file'],
  ["a link in /tmp to another user's file", { uid: ADA }, [ROOT, ADA, EVE], 0o1777, 'target'],
])('in the working directory, the foreign part of %s', (_, user, owners, mode, foreign) => {
  expect(find(user, owners, true, mode)).toBe(foreign)
})
