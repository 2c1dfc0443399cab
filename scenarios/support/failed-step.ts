/** Resolves to the number of the step at which a running procedure fails, or to `none`. */
export const awaitFailedStep = (running: Promise<void>) =>
  running.then(() => 'none').catch(({ number }) => number)
