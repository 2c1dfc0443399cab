import {
  chmodSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { findForeign, type User } from './ownership.ts'
import { loadProject } from './project.ts'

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

// Only root can give a file to another user.
describe.runIf(process.geteuid?.() === ROOT)('a project of another user', () => {
  const STRANGER = 54321
  let home = ''
  beforeEach(() => {
    const before = process.cwd()
    home = realpathSync(mkdtempSync(join(tmpdir(), 'ownership-')))
    mkdirSync(join(home, 'below'))
    writeFileSync(join(home, 'target.yaml'), 'objectives: { rto: 10min, rpo: 1h }')
    symlinkSync('target.yaml', join(home, 'vault-drill.yaml'))
    process.chdir(join(home, 'below'))
    return () => {
      process.chdir(before)
      rmSync(home, { recursive: true })
    }
  })
  const giveAway = (name: string) => lchownSync(join(home, name), STRANGER, STRANGER)

  test.each(['.', 'vault-drill.yaml', 'target.yaml'])(
    'who owns %s is loaded only if it is named, or in its folder',
    (name) => {
      giveAway(name)
      expect(() => loadProject()).toThrow(`(ID ${STRANGER})`)
      expect(loadProject('..').file).toBe('../vault-drill.yaml')
      process.chdir(home)
      expect(loadProject().file).toBe('vault-drill.yaml')
    },
  )

  test('is refused in a working directory like /tmp', () => {
    giveAway('vault-drill.yaml')
    chmodSync(home, 0o1777)
    process.chdir(home)
    expect(() => loadProject()).toThrow('belongs to another user')
  })

  test('stops a snapshot test, and the error names the option', async () => {
    giveAway('vault-drill.yaml')
    expect(await callDrill(['snapshot', 'test', 'a.snap'])).toMatchObject({
      status: 64,
      stderr: expect.stringContaining(`--project ${home}/vault-drill.yaml`),
    })
  })

  test('who has called sudo is loaded', async () => {
    giveAway('.')
    const list = (SUDO_UID?: string) => callDrill(['runbook', 'list'], { SUDO_UID })
    expect([(await list()).status, (await list(`${STRANGER}`)).status]).toEqual([64, 0])
  })
})
