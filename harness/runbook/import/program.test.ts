import { expect, test } from 'vitest'
import { listPrograms } from './program.ts'

test.each([
  ['./scripts/backup.sh prod', ['./scripts/backup.sh']],
  ['ssh vault-1 bash /opt/restore.sh', ['/opt/restore.sh']],
  ['ansible-playbook -i hosts.yml restore.yml', ['restore.yml']],
  ["sudo sh -c 'rm -r data; systemctl start vault'", ['sh']],
  ["kubectl exec vault-0 -- bash -c 'a; b'", ['bash']],
  ["ssh vault-1 'a; b'; bash -c 'a; b'; /usr/bin/vault status; chmod +x ./a.sh", []],
])('%j runs the programs %j', (block, programs) => {
  expect(listPrograms(block)).toEqual(programs)
})
