import type { Project } from '../../project/project.ts'
import { type Amounts, syntheticData } from '../../spec/amounts.ts'

/** Returns the amounts of synthetic data that the project file asks for, if any. */
export function resolveAmounts({ data = {} }: Project): Amounts | undefined {
  const amounts = syntheticData(data)
  return amounts.bytes > 0 ? amounts : undefined
}
