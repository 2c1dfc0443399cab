/** Runs tasks concurrently. If one fails, the others are aborted and awaited before its error is thrown. */
export async function allOrNone<Results extends readonly unknown[]>(
  signal: AbortSignal | undefined,
  tasks: { readonly [I in keyof Results]: (stop: AbortSignal) => Promise<Results[I]> },
): Promise<Results> {
  const failed = new AbortController()
  const stop = AbortSignal.any([failed.signal, ...(signal === undefined ? [] : [signal])])
  const results = tasks.map(async (task) => {
    try {
      return await task(stop)
    } catch (error) {
      failed.abort(error)
      throw error
    }
  })
  await Promise.allSettled(results)
  failed.signal.throwIfAborted()
  return (await Promise.all(results)) as unknown as Results
}
