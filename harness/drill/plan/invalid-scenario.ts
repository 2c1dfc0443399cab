import { WrongInput } from '../../lib/wrong-input.ts'

/** One scenario cannot run as it is written. The other scenarios of a run are not affected. */
export class InvalidScenario extends WrongInput {}

/** Runs a check of one scenario. @throws {InvalidScenario} in place of each `WrongInput` */
export function blameScenario<Result>(check: () => Result): Result {
  try {
    return check()
  } catch (error) {
    throw error instanceof WrongInput ? new InvalidScenario(error.message) : error
  }
}
