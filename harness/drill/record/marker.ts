/** The secret that the drill keeps rewriting in each folder that a scenario will delete. */
export const MARKER = 'vault-drill/marker'

export const isMarker = (path: string): boolean => path.endsWith(`/${MARKER}`)
