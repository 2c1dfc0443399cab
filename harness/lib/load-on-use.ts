import { createRequire } from 'node:module'

/**
 * Returns a function that loads a package at its first call. A snapshot test holds key shares, and
 * shares modules with the drills, so it must not run the packages that only they use.
 */
export function loadOnUse<Package>(name: string): () => Package {
  let loaded: Package | undefined
  return () => (loaded ??= createRequire(import.meta.url)(name) as Package)
}
