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
import { loadProject } from './project.ts'

// Only root can give a file to another user.
describe.runIf(process.geteuid?.() === 0)('a project of another user', () => {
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
