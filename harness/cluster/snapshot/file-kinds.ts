import { isUtf8 } from 'node:buffer'
import { markForeign } from '../../lib/foreign-text.ts'
import { maskSecrets, type Secret } from '../../lib/secret.ts'

export const PACK_AGAIN = 'tar -czf NEW -C FOLDER meta.json state.bin SHA256SUMS SHA256SUMS.sealed'

/** Matches file names that are evidently meant for a snapshot, such as `vault.snap.tmp`. */
export const SNAPSHOT_NAME = /\.snap(shot)?(\.(gz|zst|xz|bz2|gpg|age|enc|tmp|part|partial|new))*$/i

/** Describes a file that is not a plain snapshot. */
export type FileKind = {
  /** Completes the sentence "it is …", and may end with a hint. */
  readonly is: string
  /** A command that unpacks or decrypts the file, from stdin to stdout. */
  readonly command?: string | undefined
  /** Whether the file may be a valid backup that needs a key or another program to be read. */
  readonly isLocked: boolean
  /** The key that decrypts the file, and a command that reads this key from file descriptor 3. */
  readonly withKey?: { readonly key: keyof FileKeys; readonly command: string }
  /** The hint that replaces the error of `command` if the user gave no key. */
  readonly withoutKey?: string
}

/** The keys that decrypt the files of a backup job. */
export type FileKeys = {
  /** The GPG passphrase: for a symmetrically encrypted file, or for the user's private key. */
  readonly passphrase?: Secret | undefined
  /** The content of an `age` identity file. */
  readonly identity?: Secret | undefined
}

const LOCKED = { isLocked: true }
/** The flags override `gpg.conf`, which could let a file choose an output path or a key server. */
const GPG = {
  command: 'gpg --batch --quiet --no-use-embedded-filename --no-auto-key-retrieve --decrypt',
}
const GPG_ENCRYPTED = {
  ...GPG,
  ...LOCKED,
  withKey: {
    key: 'passphrase',
    command: `${GPG.command} --no-symkey-cache --pinentry-mode loopback --passphrase-fd 3`,
  },
} as const
/** Without the passphrase, GPG reports "No secret key", which is misleading. */
const GPG_SYMMETRIC = {
  ...GPG_ENCRYPTED,
  withoutKey: 'give it with --passphrase-fd 4 4< FILE',
}
const AGE = {
  ...LOCKED,
  withKey: { key: 'identity', command: 'age --decrypt --identity' },
  withoutKey: 'give its identity file with --identity-fd 4 4< FILE',
} as const

/** Whether a path is characteristic of a server's data folder, with file or Raft storage. */
export const isDataFolderFile = (path: string): boolean =>
  /(^|\/)(core\/_keyring|raft\/raft\.db)$/.test(path)

export const DATA_FOLDER =
  "a copy of a server's data folder, and only Raft snapshots can be tested. Test the copy by starting a server on it, or back up with: vault operator raft snapshot save"

type Row = readonly [begins: RegExp, is: string, more?: Partial<Omit<FileKind, 'is'>>]

/** Other files that backup jobs produce, recognized by their first bytes in hex. */
const BINARIES: readonly Row[] = [
  [/^(0[9ad]|20)*$/, 'empty: the backup job failed. Read its log'],
  [/^(00)+$/, 'nothing but zeros: the disk or a copy lost its content. Take another backup'],
  [/^28b52ffd/, 'compressed with zstd', { command: 'zstd -dc' }],
  [/^fd377a585a00/, 'compressed with xz', { command: 'xz -dc' }],
  [/^425a68/, 'compressed with bzip2', { command: 'bzip2 -dc' }],
  [/^04224d18/, 'compressed with lz4', { command: 'lz4 -dc' }],
  [/^377abcaf/, 'a 7z archive: 7z x -so FILE MEMBER | vault-drill snapshot test -', LOCKED],
  [/^(84..|85....|c1..|c1....)03/, 'encrypted with GPG', GPG_ENCRYPTED],
  [/^(8c|c3)..0[4-6]/, 'encrypted with GPG and a passphrase', GPG_SYMMETRIC],
  [/^a30[0-3]/, 'signed with GPG', GPG],
  [/^(88..|89....)04/, 'the signature of another file'],
  [
    /^30(80|8[1-4](..){1,4}?)06092a864886f70d0107/,
    'encrypted with OpenSSL: openssl cms -decrypt',
    LOCKED,
  ],
  [
    /^.{32}edda0ced/,
    'a database of a server (vault.db, raft.db), not a snapshot: a copy from a running server is damaged',
  ],
  [
    /^1fefbfbd|^fffe/,
    'a backup that was written as text by ">" in PowerShell, and cannot be repaired. Let the vault command write the file',
  ],
  [
    /^485454502f([2-7].|0[9ad])+1f8b08/,
    'a snapshot with HTTP headers in front of it, which servers refuse: run curl without -i',
  ],
  [
    /^(0[9ad]|1b|[2-9a-f].)+1f8b08/,
    'a snapshot after log output of the job, which servers refuse: leave out "2>&1"',
  ],
]

const TEXTS: readonly Row[] = [
  [
    /^-----BEGIN PGP MESSAGE.*?\n\r?\n(j[A-P]|w[w-z0-9])/s, // 8c or c3 in base64
    'encrypted with GPG and a passphrase',
    GPG_SYMMETRIC,
  ],
  [/^-----BEGIN PGP MESSAGE/, 'encrypted with GPG', GPG_ENCRYPTED],
  [
    // age reads a passphrase only from a terminal. The second pattern matches its armored form.
    /^age-encryption\.org\/v1\n-> scrypt|^-----BEGIN AGE.*\sYWdlLWVuY3J5cHRpb24ub3JnL3YxCi0\+IHNjcnlw/,
    'encrypted with age and a passphrase: age --decrypt FILE | vault-drill snapshot test -',
    LOCKED,
  ],
  [/^age-encryption\.org|^-----BEGIN AGE/, 'encrypted with age', AGE],
  [
    /^-----BEGIN (CMS|PKCS7)|^MIME-Version.*pkcs7-mime/s,
    'encrypted with OpenSSL: openssl cms -decrypt',
    LOCKED,
  ],
  [
    /^\{.*"ENC\[AES256_GCM/s,
    'encrypted with SOPS: sops --decrypt FILE | vault-drill snapshot test -',
    LOCKED,
  ],
  [
    /^(Salted__|U2FsdGVkX1)/,
    'encrypted with "openssl enc": decrypt it with the options of the backup job',
    LOCKED,
  ],
  [/^\$ANSIBLE_VAULT/, 'encrypted with Ansible: ansible-vault decrypt FILE', LOCKED],
  [/^H4sI/, 'encoded with base64', { command: 'base64 -d' }],
  [
    /^\{\s*"errors":.*(permission denied|token)/s,
    "an error response of Vault: the job's token was refused",
  ],
  [/^\{\s*"errors":.*sealed/s, 'an error response of Vault: the node was sealed'],
  [/^\{\s*"errors":/, 'an error response of Vault: make the job check the status (curl --fail)'],
  [
    /"(root_token|unseal_keys_b64|recovery_keys_b64|keys_base64)"|^(Unseal|Recovery) Key 1:/,
    'a list of unencrypted keys, not a backup. With a snapshot, they expose every secret: store them elsewhere',
  ],
  [/^<a href=.*Redirect/, 'the redirect of a standby: call the leader, or follow it (curl -L)'],
  [/^<\?xml.*<Error>/s, 'an error response of the object store'],
  [
    /^\s*<(!doctype|html)/i,
    'a web page from a proxy or a login form: make the job call the leader',
  ],
  [/^version https:\/\/git-lfs/, 'a pointer of Git LFS: git lfs pull'],
  [
    /^(\{"Version":1,"ID":"bolt-snapshot"|.{1,3}\n.(audit|auth|core|logical|sys)\/)/s,
    `one file of an unpacked snapshot: ${PACK_AGAIN}`,
  ],
  [/^[0-9a-f]{32,128} [ *]\S/, 'the checksum of another file'],
  [/^-----BEGIN PGP SIGNATURE/, 'the signature of another file'],
]

/**
 * Identifies a file that is neither a snapshot nor an archive. The result is recorded, and the file
 * might hold a key. So content is quoted only from error messages and from files that are named
 * like snapshots.
 * @param head the first bytes of the file
 */
export function detectFileKind(head: Buffer, name = ''): FileKind {
  const hex = head.toString('hex')
  const text = head.toString().trim()
  const kind =
    BINARIES.find(([begins]) => begins.test(hex)) ?? TEXTS.find(([begins]) => begins.test(text))
  if (kind !== undefined) return { is: kind[1], isLocked: false, ...kind[2] }
  if (!isUtf8(head) || !/^(0[9ad]|1b|[2-9a-f].)+$/.test(hex)) {
    return { is: 'in an unknown format: encrypted, incomplete, or not a backup', isLocked: true }
  }
  // Quote only the field `message` of JSON, because the file could be an export of secrets.
  const [, message] = /^[[{].*?"message": ?"(.*?[^\\])"/s.exec(text) ?? []
  const isJson = /^[[{]/.test(text)
  const [line = ''] = text.split('\n')
  const mayQuote = SNAPSHOT_NAME.test(name) || /^(error\b|curl: )/i.test(line)
  const quote = isJson ? message : mayQuote && line
  const detail = quote
    ? `: "${markForeign(maskSecrets(quote).slice(0, 100))}"`
    : isJson
      ? ': JSON'
      : ''
  return { is: `a text, not a backup${detail}`, isLocked: false }
}
