import { StepFailed } from 'vault-drill'

/** Resolves to the number of the step at which a running procedure fails, or to `none`. */
export const awaitFailedStep = (running: Promise<void>) =>
  running.then(
    () => 'none',
    (error) => (error instanceof StepFailed ? error.number : Promise.reject(error)),
  )

/** Resolves to whether a running procedure fails. A user's procedure may do so at any step. */
export const stops = async (running: Promise<void>): Promise<boolean> =>
  (await awaitFailedStep(running)) !== 'none'
