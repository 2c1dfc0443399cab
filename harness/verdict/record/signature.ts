import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { readUserText } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { readText } from './files.ts'

/**
 * A signed run has a list of the hashes of all its files, in the format of `sha256sum`. The
 * operator and the approver sign this list with `ssh-keygen`, each with a key of their own and in a
 * namespace of their role, so one signature cannot replace the other.
 */
const LIST = 'SHA256SUMS'

export const roles = ['operator', 'approver'] as const
export type Role = (typeof roles)[number]

export const signatureFile = (role: Role): string => `${LIST}.${role}.sig`
const getSignatureNamespace = (role: Role): string => `vault-drill-${role}`

/** Returns whether a run is signed. Nothing may be written to the folder of a signed run. */
export const isSigned = (folder: string, role: Role = 'operator'): boolean =>
  existsSync(join(folder, signatureFile(role)))

/**
 * Signs a run, and returns the SHA-256 of `SHA256SUMS`. The operator creates and signs that file,
 * and the approver signs the same file.
 * @param key a private key, or a public key whose private key is in the ssh-agent
 * @param elsewhere further files, which are signed as if they were in the folder
 * @throws {WrongInput} when signing fails, or one key signs in both roles
 */
export function signList(folder: string, role: Role, key: string, elsewhere?: Files): string {
  const list = join(folder, LIST)
  if (role === 'operator') {
    const lines = [...hashFiles(folder, elsewhere)].map(([file, hash]) => `${hash}  ${file}\n`)
    writeFileSync(list, lines.join(''))
  }
  // ssh-keygen may ask for a passphrase at the terminal, or for a touch of a hardware key.
  const { status } = sshKeygen(['sign', '-q', '-f', key, '-n', getSignatureNamespace(role), list])
  if (status !== 0)
    throw new WrongInput(
      `ssh-keygen could not sign with ${key}; check the key file and its passphrase`,
    )
  renameSync(`${list}.sig`, join(folder, signatureFile(role)))
  if (hasOneKey(folder)) {
    rmSync(join(folder, signatureFile(role)))
    throw new WrongInput(
      `the key ${key} has already signed as operator; the approver needs a key of their own`,
    )
  }
  return hashChecksumFile(folder)
}

/** Returns the SHA-256 of `SHA256SUMS`. If it is kept in a CI log, it reveals later changes. */
export const hashChecksumFile = (folder: string): string => hashFile(join(folder, LIST))

/**
 * Lists the changes made after signing, without checking who signed. If a signature is broken, only
 * that is reported, because the list of hashes cannot be trusted.
 */
export function findChanges(folder: string): readonly string[] {
  if (!existsSync(join(folder, LIST))) return [`${LIST} is missing`]
  const found = hashFiles(folder)
  const broken = findBrokenSignatures(folder)
  if (broken.length > 0) return broken
  if (hasOneKey(folder)) return ['one key has signed as operator and as approver']
  const signed = new Map(
    readText(join(folder, LIST))
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => [line.slice(66), line.slice(0, 64)]),
  )
  return [
    ...[...signed].flatMap(([file, hash]) =>
      found.get(file) === hash ? [] : `${file} ${found.has(file) ? 'was changed' : 'is missing'}`,
    ),
    ...[...found.keys()].flatMap((file) => (signed.has(file) ? [] : `${file} was added`)),
  ]
}

/** Hashes all files except `SHA256SUMS` and its signatures. */
function hashFiles(folder: string, elsewhere?: Files): ReadonlyMap<string, string> {
  const own = new Set([LIST, ...roles.map(signatureFile)])
  const files = [...locateFiles(folder, elsewhere)].filter(([name]) => !own.has(name))
  return new Map(files.map(([name, path]) => [name, hashFile(path)]))
}

/** The path of each file, by its name in a signed folder. */
export type Files = ReadonlyMap<string, string>

/**
 * Lists the files of a folder together with those `elsewhere`, in the order of their names.
 * @throws {WrongInput} as {@link listRegularFiles} does
 */
export function locateFiles(folder: string, elsewhere: Files = new Map()): Files {
  const unusual = elsewhere.entries().find(([name]) => UNUSUAL.test(name))
  if (unusual !== undefined) throw refuseFile(JSON.stringify(unusual[1]), UNUSUAL_NAME)
  const own = listRegularFiles(folder).map((name) => [name, join(folder, name)] as const)
  return new Map([...own, ...elsewhere].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/**
 * Hashes a file in chunks, because a history can be gigabytes long.
 * @throws {WrongInput} for a huge sparse file, which would take days to read
 */
export function hashFile(path: string): string {
  const { size, blocks } = statSync(path)
  if (size > 2 ** 30 && size > 100 * 512 * blocks) {
    throw new WrongInput(
      `${path} is a sparse file of ${size} bytes, which vault-drill never writes; the evidence may have been tampered with`,
    )
  }
  const sum = createHash('sha256')
  const chunk = Buffer.allocUnsafe(HASH_CHUNK_BYTES)
  const file = openSync(path, 'r')
  try {
    for (let bytes = readSync(file, chunk); bytes > 0; bytes = readSync(file, chunk)) {
      sum.update(chunk.subarray(0, bytes))
    }
  } finally {
    closeSync(file)
  }
  return sum.digest('hex')
}

const HASH_CHUNK_BYTES = 2 ** 16

/**
 * Lists the files below a folder, without the metadata files that macOS adds.
 * @throws {WrongInput} for a link, a pipe or a device; no link is followed
 */
export function listRegularFiles(folder: string): readonly string[] {
  const [folders, files]: [string[], string[]] = [[''], []]
  for (const parent of folders) {
    for (const entry of readdirSync(join(folder, parent), { withFileTypes: true })) {
      const path = join(parent, entry.name)
      if (!(entry.isFile() || entry.isDirectory()) || UNUSUAL.test(path)) {
        const problem = UNUSUAL.test(path)
          ? UNUSUAL_NAME
          : 'is a link, a pipe or another special file'
        throw refuseFile(`${folder}: ${JSON.stringify(path)}`, problem)
      }
      if (entry.isDirectory()) folders.push(path)
      else if (!isMacosMetadata(join(folder, path))) files.push(path)
    }
  }
  return files.sort()
}

/** Characters that `sha256sum` would escape. U+FFFD stands for bytes that are not UTF-8. */
const UNUSUAL = /[\n\r\\\ufffd]/
const UNUSUAL_NAME = 'has a line break, a backslash or invalid UTF-8 in its name'

const refuseFile = (file: string, problem: string): WrongInput =>
  new WrongInput(`${file} ${problem}. Evidence must not contain such files`)

/** Recognizes the Finder's `.DS_Store` and an AppleDouble file by their names and magic numbers. */
function isMacosMetadata(path: string): boolean {
  const name = basename(path)
  const magic =
    name === '.DS_Store' ? '0000000142756431' : name.startsWith('._') && '0005160700020000'
  if (!magic) return false
  const [head, file] = [Buffer.alloc(8), openSync(path, 'r')]
  readSync(file, head)
  closeSync(file)
  return head.toString('hex') === magic
}

/** Describes each signature that does not match the current `SHA256SUMS`. */
const findBrokenSignatures = (folder: string): readonly string[] =>
  roles
    .filter((role) => isSigned(folder, role))
    .filter((role) => {
      const isValid = checkSignature(folder, role, 'check-novalidate')
      const text = readText(join(folder, signatureFile(role)), 1e5)
      return isValid.status !== 0 || !ARMOR.test(text)
    })
    .map((role) => `${LIST} and its signature ${signatureFile(role)} do not fit: one was changed`)

/** The exact format of a signature file. `ssh-keygen` alone would accept changed line breaks. */
const ARMOR =
  /^-----BEGIN SSH SIGNATURE-----\n([\w+/]{70}\n)*[\w+/=]{1,70}\n-----END SSH SIGNATURE-----\n$/

/**
 * Checks the form of an allowed signers file, and returns its path. `ssh-keygen` skips a malformed
 * line, so a mistake in this file would look like a forged signature.
 * @throws {WrongInput} with the line's number, but without its text, which may be a private key
 */
export function requireSigners(path: string): string {
  if (!existsSync(path)) throw new WrongInput(`the list of signers ${path} does not exist`)
  if (!statSync(path).isFile()) throw new WrongInput(`${path} is not a regular file`)
  const lines = readUserText(path).split('\n')
  const wrong = lines.findIndex((line) => !/^\s*(#|$)/.test(line) && !SIGNER.test(line))
  if (wrong < 0) return path
  throw new WrongInput(
    `${path}:${wrong + 1}: write the signer's email address without a name, and then the public key: "ada@example.com ssh-ed25519 AAAA…"`,
  )
}

/** Principals, any options, a key type and a key. See ALLOWED SIGNERS in ssh-keygen(1). */
const SIGNER = /^\s*("[^"]*"|\S+)\s+((cert-authority|[\w-]+="[^"]*")(,|\s+))*\S+\s+AAAA/i

/**
 * Checks that `person` has signed in this role, and returns the problem if there is one.
 * @param person `Ada Lovelace <ada@example.com>`; the address is the principal
 * @param signers the path of an allowed signers file of `ssh-keygen`
 */
export function checkSigner(
  folder: string,
  role: Role,
  person: string,
  signers: string,
): string | undefined {
  const identity = requireEmail(person)
  // ssh-keygen would take a byte order mark for a part of the first address.
  using stack = new DisposableStack()
  const copy = join(mkdtempSync(join(tmpdir(), 'vault-drill-signers-')), 'allowed_signers')
  stack.defer(() => rmSync(dirname(copy), { recursive: true }))
  writeFileSync(copy, readUserText(signers))
  const verified = checkSignature(folder, role, 'verify', '-f', copy, '-I', identity)
  if (verified.status === 0) return undefined
  const known = checkSignature(folder, role, 'find-principals', '-f', copy)
  const signer = known.stdout.trim()
  if (known.status !== 0) return `the key that signed as ${role} is not in ${signers}`
  if (signer === identity) return `${signers} does not allow ${person} to sign as ${role}`
  return `${signer} has signed as ${role}, but the stated ${role} is ${person}`
}

/**
 * Returns the email address in `Ada Lovelace <ada@example.com>`.
 * @throws {WrongInput} if there is no address
 */
export function requireEmail(person: string): string {
  const address = parseEmail(person)
  if (address !== undefined) return address
  throw new WrongInput(
    `"${person}" has no email address. Write it like "Ada Lovelace <ada@example.com>"`,
  )
}

/** Returns a person's email address, or `undefined` if there is none. */
export const parseEmail = (person: string): string | undefined =>
  /^(?:[^<>]*<)?([^\s<>@]+@[^\s<>]+)>?$/.exec(person)?.[1]

/** Runs an `ssh-keygen -Y` command on the signature of one role. */
function checkSignature(folder: string, role: Role, ...args: readonly string[]) {
  const path = join(folder, signatureFile(role))
  return sshKeygen([...args, '-n', getSignatureNamespace(role), '-s', path], folder)
}

/**
 * Reads the public key from a signature. The key and its length follow "SSHSIG" and a version of
 * four bytes.
 */
function readSigningKey(folder: string, role: Role): string {
  const text = readText(join(folder, signatureFile(role)), 1e5)
  const bytes = Buffer.from(text.replaceAll(/^-.*$/gm, ''), 'base64')
  return bytes.toString('base64', 14, 14 + bytes.readUInt32BE(10))
}

/** Returns whether one key has signed in both roles, which breaks the four-eyes rule. */
const hasOneKey = (folder: string): boolean =>
  roles.every((role) => isSigned(folder, role)) &&
  readSigningKey(folder, 'operator') === readSigningKey(folder, 'approver')

/** Runs `ssh-keygen -Y`. Its input is the `SHA256SUMS` of `folder`, or else the terminal. */
function sshKeygen(args: readonly string[], folder?: string) {
  const { error, status, stdout } = spawnSync('ssh-keygen', ['-Y', ...args], {
    encoding: 'utf8',
    ...(folder === undefined ? { stdio: 'inherit' } : { input: readText(join(folder, LIST)) }),
  })
  // EPIPE means that ssh-keygen exited before reading its input. Its exit status tells why.
  if (error !== undefined && (error as NodeJS.ErrnoException).code !== 'EPIPE') {
    const how = 'install it with "apt-get install openssh-client" or "dnf install openssh"'
    throw new WrongInput(`ssh-keygen is missing; ${how}`, { cause: error })
  }
  return { status, stdout }
}

/**
 * Names a signer in any output. A key proves only the address that the allowed signers list for it,
 * and not the name beside that address. So a verified person is shown by the address alone.
 * @param isVerified {@link checkSigner} has accepted their signature
 */
export const describePerson = (person: string, isVerified = false): string =>
  isVerified ? `${requireEmail(person)} (verified)` : `${person} (not verified)`
