import { expect, test } from 'vitest'
import { TESTED_FAULTS } from '../test-support/tested-faults.ts'
import { FAULTS } from './catalogue.ts'

test('CI injects every kind of fault into a real cluster', () => {
  const tested = new Set(Object.values(TESTED_FAULTS).flat())
  expect(tested).toEqual(new Set(FAULTS.map(({ name }) => name)))
})
