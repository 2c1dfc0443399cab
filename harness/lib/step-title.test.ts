import { expect, test } from 'vitest'
import { labelStep, NO_LINE, nameStep } from './step-title.ts'

test.each([
  ['Confirm', undefined, false, '10. Confirm'],
  ['3 nodes must run', undefined, false, '10. 3 nodes must run'],
  ['5. Restore', '5. Restore', true, '5. Restore'],
  ['Restore', 'Restore', true, 'Restore'],
  ['5. Restore: vault login', '5. Restore', true, '5. Restore: vault login'],
  ['Wait a minute', '5. Restore', true, '5. Restore › Wait a minute'],
  ['Run backup.sh', undefined, true, 'Run backup.sh'],
])(
  'the tenth step "%s" below %s (free-form: %s) is labelled %s',
  (title, heading, isFreeForm, label) => {
    expect(labelStep({ number: 10, title, heading }, { isFreeForm })).toBe(label)
  },
)

const PAGE = { procedure: 'DR.md', title: '5. Restore', line: 55 }
const JOB = { procedure: 'backup', title: 'Run backup.sh', label: 'Run backup.sh', line: 21 }

test.each([
  [{ procedure: 'backup', title: 'Upload', line: 30 }, 'backup, step 10: Upload'],
  [{ ...PAGE, file: 'DR.md', label: '5. Restore' }, 'DR.md:55 "5. Restore"'],
  [{ ...PAGE, file: 'DR.md', label: '5. Restore', node: 'a' }, 'DR.md:55 "5. Restore" on a'],
  [{ ...JOB, file: 'vault-drill.yaml' }, 'backup, vault-drill.yaml:21 "Run backup.sh"'],
  [{ ...PAGE, file: 'DR.md', label: 'Other work', line: NO_LINE }, 'DR.md "Other work"'],
  // The record of an earlier release.
  [PAGE, 'DR.md:55 "5. Restore"'],
])('the tenth step %j is named %s', (step, name) => {
  expect(nameStep({ number: 10, ...step })).toBe(name)
})
