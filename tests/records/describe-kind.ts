import { FAULTS } from '../../harness/drill/faults/catalogue.ts'

/** Returns what a record says about a fault of this name. An invented fault takes nodes down. */
export function describeKind(kind: string) {
  const { affects = ['nodes'], exit } = FAULTS.find(({ name }) => name === kind) ?? {}
  return { kind, affects, ...(exit && { exit }) }
}
