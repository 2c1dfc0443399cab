import { describe, expect, test } from 'vitest'
import { StopSwitch } from './stop-switch.ts'

const exit = (exitCode: number) => (stop: StopSwitch) =>
  stop.followProcess(AbortSignal.abort({ exitCode }))

describe.for<[string, (stop: StopSwitch) => void, boolean]>([
  ['a stop condition', (stop) => stop.automatically('of a limit'), false],
  ['the deadline of the scenario', (stop) => stop.follow(AbortSignal.abort('it is late')), false],
  ['a lost terminal', exit(129), false],
  ['a closed output', exit(74), false],
  ['Ctrl-C', exit(130), true],
  ['SIGTERM', exit(143), true],
  ['the stop of the unit', (stop) => stop.byPerson('the owner says so'), true],
])('%s', ([, act, endsRepair]) => {
  test('ends a drill before its repair', () => {
    const stop = new StopSwitch()
    act(stop)
    expect(() => stop.beginRepair()).toThrow('stopped because')
  })

  test(`rules out further faults, and ${endsRepair ? 'ends' : 'does not end'} a repair`, () => {
    const stop = new StopSwitch()
    stop.beginRepair()
    act(stop)
    expect([stop.noFurtherFault.aborted, stop.signal.aborted]).toEqual([true, endsRepair])
    stop.byPerson('somebody has decided so')
    expect(stop.signal.aborted).toBe(true)
  })
})
