import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const DRILL = join(import.meta.dirname, '../../drill')

const hasDocker = process.getuid?.() === 0 && existsSync('/var/run/docker.sock')
test.runIf(hasDocker).each(['run', 'up', 'doctor'])(
  '%s says that a user may not use Docker',
  (verb) => {
    const asNobody = ['--reuid=65534', '--regid=65534', '--clear-groups', DRILL, verb]
    const { stdout, stderr, status } = spawnSync('setpriv', asNobody, { encoding: 'utf8' })
    expect(stdout + stderr).toContain('this user may not use Docker: usermod -aG docker USER')
    expect(status).toBe(10)
  },
)
