/** Runs tasks concurrently. If one fails, the others are aborted and awaited before its error is thrown. */
export async function allOrNone<Results extends readonly unknown[]>(
  signal: AbortSignal | undefined,
  tasks: { readonly [I in keyof Results]: (stop: AbortSignal) => Promise<Results[I]> },
): Promise<Results> {
  const failed = new AbortController()
  const stop = AbortSignal.any([failed.signal, ...(signal === undefined ? [] : [signal])])
  const results = await Promise.all(
    tasks.map((task) => Promise.try(task, stop).catch((error) => failed.abort(error))),
  )
  failed.signal.throwIfAborted()
  return results as unknown as Results
}

/** Like `Promise.all`, but rejects only after all promises have settled. */
export async function settleAll<T>(all: readonly T[]): Promise<Awaited<T>[]> {
  await Promise.allSettled(all)
  return Promise.all(all)
}
