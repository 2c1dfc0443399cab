import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { writeArchive } from '../../tests/support/write-archive.ts'

const home = mkdtempSync(join(tmpdir(), 'archive-'))
afterAll(() => rmSync(home, { recursive: true }))

const { archive, UNPACKED, sh, verify, copy } = await writeArchive(home)

describe('an archive', () => {
  test.each([
    ['truncate -s 8T a/x.log; tar -Sczf b.tgz a', 'b.tgz', 'is a link or a sparse file'],
    ['truncate -s 8T a/x.log', 'a', 'is a sparse file of'],
    ['truncate -s 200M x; tar -czf b.tgz x', 'b.tgz', 'more than 100 times its size'],
  ])('is refused after %s', async (command, path, says) => {
    const folder = mkdtempSync(join(home, 'bomb-'))
    sh(`cp -r ../${UNPACKED} a; ${command}`, folder)
    const refused = await verify(join(folder, path))
    expect(refused).toMatchObject({ status: 64, stderr: expect.stringContaining(says) })
  })

  test.each([
    ['a global header', `tar --format=pax --pax-option=comment=a -c -C .. ${UNPACKED}`, 1],
    ['a further empty block', `gzip -dc ${archive}; head -c 512 /dev/zero`, 1],
    ['only another compression', `gzip -dc ${archive}`, 0],
  ])('that is packed again with %s', async (_, command, status) => {
    const folder = mkdtempSync(join(home, 'packed-'))
    sh(`(${command}) | gzip -1 > b.tgz`, folder)
    const ended = await verify(join(folder, 'b.tgz'))
    expect([ended.status, ended.stdout.includes('packed again')]).toEqual([status, status === 1])
  })

  test('is verified by the commands of its README', () => {
    const folder = copy(UNPACKED)
    const [, script = ''] =
      /```sh\n([^`]*)/.exec(readFileSync(join(folder, 'README.md'), 'utf8')) ?? []
    expect(sh(script, folder).match(/^(Good|NOT)/gm)).toEqual(Array(5).fill('Good'))
    sh('cd runs/$(ls runs | head -1) && echo >> SHA256SUMS && echo >> review.md', folder)
    expect(sh(script, folder)).toMatch(/CHANGED.*NOT VERIFIED/s)
  })
})
