/** The number of the step at which a running procedure fails, or `none`. */
export const failedStepOf = (running: Promise<void>) =>
  running.then(() => 'none').catch(({ number }) => number)
