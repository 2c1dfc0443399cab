import { expect, test } from 'vitest'
import { DEFAULT_NAMES } from '../verdict/record/plan.ts'
import { findGap } from './gaps.ts'

const FAILED = '`./job.sh` ended with exit status 1'

test.each([
  ['./job.sh: line 3: restic: command not found\ndone', undefined, 'no "restic"'],
  ['error parsing arn "arn:aws:iam::1:root": unrecognized arn', FAILED, 'assume a role'],
  ['./job.sh: 3: restic: not found', undefined, 'runbook.tools'],
  ['./job.sh: line 2: /home/ops/bin/env.sh: No such file or directory', undefined, 'runbook.setup'],
  ['./job.sh: line 2: .env: No such file or directory', FAILED, 'no .env'],
  ['open /srv/backups/a.snap: no such file or directory', FAILED, 'no /srv/backups/a.snap'],
  ['curl: (6) Could not resolve host: hc-ping.com', FAILED, 'no host hc-ping.com'],
  ["ModuleNotFoundError: No module named 'boto3'", FAILED, 'no "boto3"'],
  ['', '`curl -sf https://hc-ping.com/a` ended with exit status 6', 'no host hc-ping.com'],
  ['./job.sh: line 9: /usr/bin/mail: No such file or directory', FAILED, 'no /usr/bin/mail'],
  ['file descriptor 0 is not a terminal', FAILED, 'prompts for input'],
  ['Error: secret "backup-token" not found', FAILED, 'no secret "backup-token"'],
])('the output %j shows a gap of the sandbox', (output, why, message) => {
  expect(findGap(output, why, DEFAULT_NAMES)).toContain(message)
})

test.each([
  ['Code: 403. Errors:\n* permission denied', FAILED],
  ["cp: cannot stat '/opt/vault/date': No such file or directory", FAILED],
  ['open /tmp/a.snap: no such file or directory', FAILED],
  ['open backups/a.snap: no such file or directory', FAILED],
  ['bash: line 1: cd: /typo: No such file or directory', '`cd /typo` ended with exit status 1'],
  ['bash: line 1: /usr/local/bin/vault: No such file or directory', FAILED],
  ['dial tcp: lookup vault.example.com: i/o timeout', FAILED],
  ["ls: cannot access '/srv/old': No such file or directory", undefined],
])('the output %j shows no gap', (output, why) => {
  expect(findGap(output, why, DEFAULT_NAMES)).toBeUndefined()
})
