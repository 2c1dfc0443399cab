import { test } from 'vitest'
import { CHECKOUT } from './support/checkout.ts'
import { shell } from './support/run-shell.ts'

test.concurrent.for(['biome ci .', 'tsc --noEmit', 'tsc -p load --noEmit', 'knip'])(
  '%s',
  async (command) => {
    await shell(`node_modules/.bin/${command}`, CHECKOUT)
  },
)
