import { expect, test } from 'vitest'
import { CHECKOUT } from './cases.ts'
import { runInChangedCopy } from './checkout-copy.ts'
import { CONTROLS } from './controls.ts'
import { failuresOf, sabotage } from './sabotage.ts'

const wanted = process.env.DRILL_TEST_NAMES?.split(' ').filter(Boolean) ?? []

for (const name of wanted.length > 0 ? wanted : Object.keys(CONTROLS)) {
  test(name, async () => {
    const control = CONTROLS[name]
    if (control === undefined) {
      throw new Error(
        `there is no control "${name}": choose from ${Object.keys(CONTROLS).join(', ')}`,
      )
    }
    const { scenario, edits, failsWith } = control
    const { verdict, printed } = await runInChangedCopy({
      scenario,
      on: control.on,
      files: sabotage(CHECKOUT, edits),
      out: `controls/${name}`,
    })
    expect({ result: verdict.result, failsWith: failuresOf(verdict) }, printed).toEqual({
      result: 'failed',
      failsWith: expect.arrayContaining([...failsWith]),
    })
  })
}
