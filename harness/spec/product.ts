import { z } from 'zod'

export const Product = z.enum(['vault', 'openbao'])
export type Product = z.infer<typeof Product>
