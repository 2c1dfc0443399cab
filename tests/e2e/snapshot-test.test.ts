import { expect, test } from 'vitest'
import { createUserWithPackage } from '../support/ordinary-user.ts'

// `snapshot-test.contract.test.ts` has each product, seal and option.
test('an ordinary user tests the snapshot of a real server with its key shares', async () => {
  using user = await createUserWithPackage('node "$CHECKOUT/tests/support/save-snapshot.ts"')
  const printed = await user.shell('vault-drill snapshot test backup.snap --shares-fd 0 < keys')
  expect(printed).toMatch(/^PASSED backup.snap.*✓ its secrets can be read: 1 of 1 /ms)
})
