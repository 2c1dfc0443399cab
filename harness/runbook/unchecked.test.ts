import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { shellQuote } from '../lib/quoted.ts'
import { countSubstitutions, describeSubstitution } from '../verdict/caveats.ts'
import { findProcedure } from './find-procedure.ts'
import { findUnchecked } from './unchecked.ts'
import { listPlannedSubstitutions } from './user-shell.ts'

const folder = mkdtempSync(join(tmpdir(), 'drill-unchecked-'))
afterAll(() => rmSync(folder, { recursive: true }))
writeFileSync(join(folder, 'loose.sh'), '#!/bin/bash\na\nb\n')
writeFileSync(join(folder, 'loose'), 'a\nb\n')
writeFileSync(join(folder, 'tight.sh'), '#!/bin/bash\nset -euo pipefail\na | b\n./tight.sh\n')
writeFileSync(join(folder, 'functions.sh'), "f() { sudo sh -c 'a; b'; }\n")
writeFileSync(join(folder, 'program'), '#!/usr/bin/env python3\na\nb\n')

test.each([
  'false',
  'false; true',
  'false && true',
  'false && true; true',
  'false | cat',
  'true | false',
  'echo a; false',
  'echo a > /none/a; true',
  'echo $(false)',
  'x=$(false)',
  'x=$(false); true',
  'x=$(false) y=$(true)',
  '[[ -z $(false) ]]',
  'x="$(false)$(true)"',
  'while read -r a; do :; done < <(false)',
  '{ cat; } <<< $(false)',
  '(false; true)',
  'if true; then false; fi',
  'if true; then false; fi; true',
  'case $(false) in *) true ;; esac',
  'for i in a b; do test $i = b; done',
  'f() { false; true; }; f',
  'f() { true && false; }; f',
  'set -e; f() { false; f; }; f',
  'false; set -e; true',
  'set -e; false; true',
  'set -e; set +e; false; true',
  'set -e; false && true; true',
  'set -e; false | cat',
  'set -e; x=$(false); true',
  'set -e; x=$(false; true)',
  'set -e; export x=$(false)',
  'set -e; f() { false; true; }; f && true',
  'set -e; for i in $(false); do true; done',
  'set -e; for i in a b; do test $i = b; done',
  'set -eo pipefail; false | cat; true',
])('the script %j reports its failure, or is unchecked', (script) => {
  const isHidden = spawnSync('bash', ['-c', script]).status === 0
  const command = `sudo bash -c ${shellQuote(script)}`
  expect(findUnchecked(command, folder)).toEqual(expect.arrayContaining(isHidden ? [command] : []))
})

test.each([
  "sh -c 'a; b'",
  "/bin/sh -xc 'a; b'",
  "sudo -u vault bash -c 'a; b'",
  "env -i bash -c 'a; b'",
  "su - vault -c 'a; b'",
  "sudo su -s /bin/sh vault -c 'a; b'",
  "sudo ssh vault-1 'a; b'",
  `ssh vault-1 "sudo sh -c 'a; b'"`,
  `sh -c "bash -c 'a; b'"`,
  "kubectl exec vault-0 -- sh -c 'a; b'",
  "docker exec vault bash -c 'a | b'",
  "k exec vault-0 -c vault -- sh -ec 'a | b'",
  "find . -exec sh -c 'a; b' ';'",
  `on vault-1 "sudo sh -c 'a; b'"`,
  'sh -c "$script"',
  'sh -c "cd / && $script"',
  "/usr/bin/sudo sh -c 'a; b'",
  "flock /tmp/lock sh -x -c 'a; b'",
  'sudo ./loose',
  "sh -c '. /tmp/written-by-a-step'",
  'sudo bash <<END\na\nb\nEND',
  'sudo -i <<END\na\nb\nEND',
  'ssh vault-1 <<END\na && b\nc\nEND',
  'ssh vault-1 <<END\na | b\nEND',
  'ssh vault-1 sudo bash -s <<END\na\nb\nEND',
  "bash <<END\nbash -c 'a | b'\nEND",
  'kubectl exec -i vault-0 -- sh <<END\na\nb\nEND',
  'curl example.com | bash',
  "eval 'a | b'",
  'eval "$(a)"',
  "trap 'a | b' EXIT",
  "alias c='a | b'",
  './loose.sh',
  'sudo -u vault ./loose.sh',
  'bash loose.sh',
  'ssh vault-1 sudo bash -s < loose.sh',
  'bash /tmp/written-by-a-step',
  '/tmp/written-by-a-step.sh',
  '. ~/runbook/functions.sh',
  'ssh vault-1 <<END\na\nb && c\nEND',
  "sudo sh -c 'a || true; until b; do sleep 1; done; c'",
  "kubectl exec vault-0 -- sh -ec 'a; b'",
  'bash -e loose.sh',
  './tight.sh',
])('%j is unchecked', (block) => {
  expect(findUnchecked(block, folder)).toHaveLength(1)
})

test.each([
  'a | b && c; d',
  "bash -c 'a | b; c'",
  "timeout 5 bash -c 'a; b'",
  `ssh vault-1 "a; bash -c 'b | c'"`,
  "sudo sh -c 'a > /etc/a'",
  'sudo ssh vault-1 uptime',
  "sudo sh -c 'a && b'",
  'sudo systemctl restart ssh',
  'sudo chmod +x ./loose.sh',
  'grep bash /etc/passwd',
  `echo "sh -c 'a; b'"`,
  "trap 'rm -f a' EXIT",
  './program',
  '/usr/bin/vault status',
  '. ./loose.sh',
])('%j is checked', (block) => {
  expect(findUnchecked(block, folder)).toEqual([])
})

test('a procedure names its unchecked scripts apart from its substitutions', () => {
  const path = join(folder, 'fix.md')
  writeFileSync(path, "# Fix\n\n```sh\nsh -c 'ls /none; date'\n```\n")
  const planned = listPlannedSubstitutions(findProcedure(path))
  expect(countSubstitutions(planned)).toBe('1 unchecked script')
  expect(planned.map(describeSubstitution)).toEqual([
    "not checked: a failure inside sh -c 'ls /none; date'",
  ])
})
