// This file has no schema, because the clients' process starts faster without zod.

/** A request that has no response after this many milliseconds has failed. */
export const CLIENT_TIMEOUT_MS = 1000
