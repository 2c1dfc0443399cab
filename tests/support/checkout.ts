import { join } from 'node:path'

/** The root folder of this repository. */
export const CHECKOUT = join(import.meta.dirname, '../..')
