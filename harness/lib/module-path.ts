import { extname, join } from 'node:path'

/**
 * Returns the path of one of our modules, which is TypeScript in a checkout and JavaScript in the
 * package. The compiler adapts only imports, so a module that is started or read needs this.
 * @param name its path below `harness/`, without the extension: `drill/traffic/clients`
 */
export const locateModule = (name: string): string =>
  join(import.meta.dirname, '..', name + extname(import.meta.filename))
