import { readFileSync } from 'node:fs'
import { getErrorMessage } from '../../lib/error-message.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { readHcl, unquoteHcl } from '../../lib/hcl.ts'
import { findSettings, findSettingValue, isTrue } from '../../project/user-config.ts'
import type { Route } from './route.ts'

/** The folder for the seal's files, on the isolated server's tmpfs. */
const FOLDER = '/memory/seal'

/** The settings of one `seal` stanza, and each change that the isolated server needs. */
export class Stanza {
  readonly type: string
  readonly settings = new Map<string, string>()
  /** Copies of the user's files, by their path on the server. */
  readonly files = new Map<string, Buffer>()
  /** The changes, for the record. They name settings and reasons, never values. */
  readonly replacements: string[] = []

  /**
   * Reads the stanza of this type. If the configuration has none, the settings are empty.
   * @param config the text of a server configuration
   */
  constructor(type: string, config: string) {
    this.type = type
    const all = findSettings(readHcl(config), 'seal').filter(({ labels }) => labels[0] === type)
    // During a seal migration, the old seal is still there as a disabled one.
    const chosen = all.find((each) => !isTrue(findSettingValue(each, 'disabled'))) ?? all[0]
    for (const { name, value } of chosen?.settings ?? []) this.settings.set(name, plain(value))
    if (isTrue(this.settings.get('disabled')))
      this.remove('disabled', 'the snapshot needs this seal')
  }

  /** Returns a setting's value, or the content of its `file://`. Returns `''` if it is unset. */
  get(name: string): string {
    const value = this.settings.get(name) ?? ''
    return value.startsWith('file://') ? String(this.getFile(name)).trim() : value
  }

  /** Returns the content of the file that a setting names, after `copyFile`. */
  getFile(name: string): Buffer | undefined {
    return this.files.get(this.settings.get(name)?.replace(/^file:\/\//, '') ?? '')
  }

  /** Changes a setting. `how` explains the change in the record: `comes from VAULT_ADDR`. */
  set(name: string, value: string, how: string): void {
    if (this.settings.get(name) === value) return
    this.settings.set(name, value)
    this.replacements.push(`${name} ${how}`)
  }

  /** Sets a setting, unless the stanza already has it. */
  fill(name: string, value: string | undefined, source: string): void {
    if (value && !this.settings.get(name)) this.set(name, value, `comes from ${source}`)
  }

  remove(name: string, why: string): void {
    if (this.settings.delete(name)) this.replacements.push(`${name} is left out: ${why}`)
  }

  /** Points a setting at a copy of its file. @throws when this host cannot read it */
  copyFile(name: string): void {
    const [, scheme = '', path = ''] =
      /^(file:\/\/)?(.*)$/s.exec(this.settings.get(name) ?? '') ?? []
    const copy = this.addFile(name, this.read(name, path))
    this.set(name, `${scheme}${copy}`, 'names a copy in memory')
  }

  /** Returns the path of the file on the server. */
  addFile(name: string, content: Buffer): string {
    const path = `${FOLDER}/${name}`
    this.files.set(path, content)
    return path
  }

  /** Reads the file of a setting. @throws with a hint, if it is unreadable */
  read(name: string, path: string): Buffer {
    try {
      return readFileSync(path)
    } catch (cause) {
      // A value that is not a path may be the secret itself.
      const why = /^[\w./~ -]+$/.test(path)
        ? markForeign(getErrorMessage(cause))
        : 'the value is not a path'
      throw new Error(
        `${name} of the seal "${this.type}" cannot be read: ${why}. Copy the file from a server, or run the test there`,
      )
    }
  }
}

/** Converts a seal setting to a string, as the server does. */
function plain(value = ''): string {
  if (value.startsWith('[')) return value.slice(1, -1).split(', ').map(plain).join(',')
  return /^<<.*\n([\s\S]*\n).*$/.exec(value)?.[1] ?? unquoteHcl(value)
}

/** What the isolated server needs for a seal, besides the stanza. */
export type SealConnection = {
  /** The only endpoints that the server may call. */
  readonly routes: readonly Route[]
  /**
   * Checks, without side effects, that the seal can be used now.
   * @throws {RestoreFailed} when the key is lost or disabled. Any other error means "not tested".
   */
  readonly check?: () => Promise<void>
  /** True if the seal is known to use the same key that encrypted the snapshot. */
  readonly isKeyOfSnapshot?: boolean
  /** The server's environment. It must not contain secrets, because Docker writes it to disk. */
  readonly env?: Readonly<Record<string, string>>
}
