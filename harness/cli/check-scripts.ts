import { inspectScript } from '../drill/load/inspect.ts'
import { computeRampMs } from '../drill/load/options.ts'
import { hashScript } from '../drill/load/script-files.ts'
import { planThresholds } from '../drill/load/thresholds.ts'
import { chooseScript } from '../drill/plan/plan-load.ts'
import type { CheckedScript, System } from '../drill/plan/system.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { findLocalImage } from '../sandbox/images/images.ts'
import type { Selection } from './choose-scenarios.ts'
import { print } from './print.ts'

/**
 * Has k6 check the scripts of the scenarios, and returns the system with what their plans need. A
 * dry run may lack the image of k6, and then only says so.
 * @throws {WrongInput} if k6 refuses a script, or it would end too early
 */
export async function checkScripts(
  system: System,
  chosen: Selection['chosen'],
  signal?: AbortSignal,
): Promise<System> {
  const names = [...chosen.values()].flatMap(({ load }) => chooseScript(load, system.project) ?? [])
  if (names.length === 0) return system
  const engine = await connectEngine().catch(() => undefined)
  const image = engine && (await findLocalImage(engine, 'k6'))
  if (!engine || !image) {
    print('k6 scripts and their thresholds were not checked. Get k6: vault-drill images get k6')
    return system
  }
  const scripts = new Map<string, CheckedScript>()
  for (const name of new Set(names)) {
    const sha256 = hashScript(name)
    const options = await inspectScript(engine, image, name, { signal })
    const thresholds = planThresholds(`k6 script ${name}`, options)
    scripts.set(name, { sha256, rampMs: computeRampMs(options), thresholds })
  }
  return { ...system, scripts }
}
