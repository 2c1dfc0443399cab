import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'

/** `vault-drill up` and all that works with its cluster, in a copy of this checkout: yours may be up. */

const ROOT = join(import.meta.dirname, '../..')
const checkout = mkdtempSync(join(tmpdir(), 'sandbox-'))
for (const part of ['harness', 'runbook', 'scenarios', 'compose', 'package.json']) {
  cpSync(join(ROOT, part), join(checkout, part), { recursive: true })
}
symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'))
const badProcedure = join(checkout, 'bad.md')
writeFileSync(
  badProcedure,
  '\n## Before you start\n## Procedure\n\n1. Fail\n   ```sh\n   false\n   ```',
)

/** Takes three locks, and fails without releasing them. */
const lockingProcedure = join(checkout, 'locks.md')
writeFileSync(
  lockingProcedure,
  `# Lock
\`\`\`sh
mkdir /tmp/job.lock
ssh -n vault-1 'set -C; : > /tmp/job.lock'
flock -n /etc/passwd true
setsid flock /etc/passwd sleep 987 > /dev/null &
sleep 1; test locks = taken
\`\`\``,
)

function drill(line: string, input = '') {
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    [join(checkout, 'harness/cli.ts'), ...line.split(' ')],
    { input, encoding: 'utf8', env: { ...process.env, NO_COLOR: '1' } },
  )
  return { status, prints: stdout + stderr }
}

afterAll(() => {
  drill('down')
  rmSync(checkout, { recursive: true })
})

/** In this order: each line finds what the ones before have left. */
test.each<[line: string, status: number, prints: RegExp, typed?: string]>([
  ['down', 0, /^no cluster was up$/m],
  ['status', 1, /^no cluster is up: vault-drill up$/m],
  ['up --product openbao', 0, /^openbao .* is up: vault-1, vault-2, vault-3; /m],
  ['up', 0, /^A sandbox is already up.*export VAULT_ADDR='https:/s],
  ['status', 0, /^3 voters, healthy$/m],
  ['inject disk-hangs leader', 0, /^undo it: vault-drill heal$/m],
  ['status', 1, /^active fault: "disk-hangs vault-\d" /m],
  ['heal', 0, /^healed: "disk-hangs vault-\d"$/m],
  ['status', 0, /^vault-\d +running +leader$(?!.*active fault)/ms],
  ['shell -- vault status', 0, /^Sealed +false$/m],
  ['shell', 0, /Sealed +false/, 'vault status\r'],
  ['shell -- ssh vault-1 which vi less', 0, /vi\n.*less/],
  ['shell -- ssh vault-2 journalctl -u vault', 0, /post-unseal setup/],
  ['shell -- false', 1, /^$/],
  ['inject region-lost', 0, /^undo it/m],
  ['heal', 0, /^healed: "region-lost /m],
  ['inject job-fails', 64, /^"job-fails" needs .*up --monitoring$/m],
  ['inject step-down', 0, /^vault-drill heal cannot undo this fault; see what happens/m],
  ['inject host-destroyed standby', 0, /^repair it: vault-drill runbook run replace-node/m],
  ['status', 0, /^vault-\d +not running .*^active fault: "host-destroyed vault-\d" /ms],
  ['heal', 0, /^still active: "host-destroyed vault-\d"\nrepair it: .* replace-node/m],
  ['runbook run replace-node', 0, /^done$/m],
  ['status', 0, /^3 voters, healthy$(?!.*active fault)/ms],
  [
    `runbook run ${badProcedure}`,
    1,
    /bad\.md stopped at line 7 in the sandbox: `false` ended with exit status 1$/m,
  ],
  [`runbook run ${lockingProcedure}`, 1, /`test locks = taken` ended/],
  ['shell -- ls /tmp', 0, /^job\.lock$/m],
  [
    `runbook run ${lockingProcedure}`,
    1,
    /left on vault-1 to \S+: .*job\.lock.*`test locks = taken` ended/s,
  ],
  ['down', 0, /^removed$/m],
  ['status', 1, /^no cluster is up/m],
])('vault-drill %s ends with %d', (line, status, prints, typed) => {
  const ended = drill(line, typed)
  expect(ended.prints).toMatch(prints)
  expect(ended.status).toBe(status)
})
