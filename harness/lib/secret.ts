import { inspect } from 'node:util'

/**
 * Wraps a token or key, so that it prints as `[secret]` if it is logged or serialized by accident.
 * @example const headers = { 'X-Vault-Token': new Secret(token).reveal() }
 */
export class Secret {
  readonly #value: string

  constructor(value: string) {
    this.#value = value
  }

  /** The plaintext: for a request header or a child's standard input, never for a file. */
  reveal(): string {
    return this.#value
  }

  toString(): string {
    return '[secret]'
  }

  toJSON(): string {
    return '[secret]'
  }

  [inspect.custom](): string {
    return '[secret]'
  }
}

/**
 * Masks the known secrets in a program's output or a procedure's text. Anything that looks like a
 * secret is masked too, because the program may have created new secrets.
 */
export function maskSecrets(text: string, known: readonly Secret[] = []): string {
  const values = known
    .map((secret) => secret.reveal())
    .filter((value) => value !== '' && text.includes(value))
  const without = values
    .sort((a, b) => b.length - a.length) // one may contain another
    .reduce((left, value) => left.replaceAll(value, '[secret]'), text)
  return mask(maskCredentials(without), GUESSES)
}

/** Masks exactly what {@link hasCredential} finds. Names, paths and hashes stay as they are. */
export const maskCredentials = (text: string): string => mask(text, CREDENTIALS)

/** Whether a text contains an unmasked credential, which prevents the signing of a record. */
export const hasCredential = (text: string): boolean =>
  CREDENTIALS.some((pattern) => text.search(pattern) !== -1)

/** Masks the value of a variable, entirely if the variable has a name such as `PGPASSWORD`. */
export const maskVariable = (name: string, value: string): string =>
  SECRET_VARIABLE.test(name) && /^(?!"?\$[({A-Z]|\[not recorded\]$)./s.test(value)
    ? '[secret]'
    : maskCredentials(value)

/** Whether a variable or a setting with this name holds a secret. */
export const isSecretName = (name: string): boolean => SECRET_VARIABLE.test(name.toUpperCase())

const mask = (text: string, patterns: readonly RegExp[]): string =>
  patterns.reduce((left, pattern) => left.replace(pattern, '$1[secret]'), text)

/** Matches the suffix of a name that denotes a secret, but not `TOKEN_FILE` or `KEY_ID`. */
const NAME =
  '(?:PASS(?:WORD|WD|PHRASE)(?:_(?!FILE|PATH|COMMAND|CMD)[A-Z0-9]{1,20})?|(?<![A-Z])(?:(?:DB|SSH)?PASS|PIN)|HTTP_AUTH|_PWD|TOKEN|SECRET(?:[_-]ID)?|(?:ACCESS|ACCOUNT|API|CLIENT|ENCRYPTION|LICENSE|PRIVATE|RECOVERY|ROUTING|SECRET|UNSEAL)[_-]?KEY(?:_?[0-9])?)'
const SECRET_VARIABLE = new RegExp(`${NAME}$`)

/** Matches the start of a literal value, as opposed to `$VARIABLE`, `<placeholder>` or a mask. */
const LITERAL = String.raw`(?=[\w!#%+^])`
/** Matches a quoted value up to its closing quote, or one unquoted word. */
const WORD = String.raw`(?:(?<=")[^"\n]+|(?<=')[^'\n]+|[^\s"'\x60]+)`
const VALUE = `${LITERAL}${WORD}`
const URL_CHARACTER = String.raw`[^\s"'\x60<>\\&]`
const SCHEME = '(?:Bearer|Basic|Token|GenieKey)'

/**
 * The credential patterns for both masking and signing. The first group of each pattern is the text
 * before the secret. Each pattern must take linear time, because it reads untrusted text.
 */
const CREDENTIALS: readonly RegExp[] = [
  // Vault and OpenBao tokens. `hvs.` needs no word boundary: it may follow a colour code or `\n`.
  /()(?:hv[sbr]\.[\w-]{20}[\w-]*|\b[sbr]\.[A-Za-z0-9]{24}\b)/g,
  /()-----BEGIN [A-Z ]{0,20}PRIVATE KEY.*?(?:-----END [A-Z ]{0,40}-----|$)/gs,
  // Keys of AWS, GitHub, GitLab, Slack and age
  /()\b(?:A[KS]IA[A-Z0-9]{16}\b|(?:gh[opsu]_|github_pat_|glpat-|xox[abp]-|AGE-SECRET-KEY-)[\w-]{20}[\w-]*)/g,
  // JSON Web Tokens
  /()(?<![\w-])eyJ[\w-]+\.[\w-]+\.[\w-]*/g,
  // Secrets in URLs: passwords, tokens as user names, query parameters and webhook paths. The
  // webhook pattern skips Azure Blob URLs, because a container may be named "hooks".
  /(:\/\/[\w.%+@-]{0,100}:)(?![$[&])[^\s"'`<>\\/]{1,500}(?=@)/g,
  /(https?:\/\/)[\w.%+-]{1,500}(?=@)/g,
  new RegExp(
    `([?&](?:[\\w-]{0,40}(?:${NAME}|signature|credential)|sig|key|code|auth)=)${LITERAL}${URL_CHARACTER}+`,
    'gi',
  ),
  new RegExp(
    String.raw`(https?://(?!\w{1,24}\.blob\.core\.)(?:(?:hooks\.[\w.-]{1,100}|hc-ping\.com)/|api\.telegram\.org/bot|[\w.:-]{1,100}/(?:api/)?(?:hooks|webhook\w{0,2}|integration)/))${LITERAL}${URL_CHARACTER}+`,
    'g',
  ),
  // HTTP headers
  new RegExp(
    String.raw`(\b(?:Authorization|Cookie|(?:X|Private|DD|Ocp)-[\w-]{0,40}(?:Token|Key|Secret)|Api-?Key):\s{0,9}(?:${SCHEME} )?)(?!${SCHEME}\b)${LITERAL}[^"'\x60\n]+`,
    'gi',
  ),
  // Assignments to variables with secret names, such as `PGPASSWORD=…`
  new RegExp(`(${NAME}=["']?)${VALUE}`, 'g'),
]

/** Patterns that also match harmless text. They mask output, but do not prevent signing. */
const GUESSES: readonly RegExp[] = [
  /()\b[sbr]\.[\w-]{20}[\w-]*/g,
  /(\b(?:Key \d+|Root Token): )\S+/g,
  new RegExp(`(${NAME}(?:=["']?| = ["']|: ')|(?:${NAME}|"otp)": ?")${VALUE}`, 'gi'),
  new RegExp(
    `((?:${NAME}:|[Pp]assword:|(?<!\\w)-(?:password|passphrase|token)) ["']?)${VALUE}`,
    'g',
  ),
  new RegExp(
    String.raw`(\bcurl .{0,200}?(?:-u|--user) ["']?[\w.@-]{0,100}:|sshpass -p ?["']?)${VALUE}`,
    'g',
  ),
  // Shell values that begin with a symbol, follow `:-` or `:=`, or have escaped quotes
  new RegExp(
    String.raw`(${NAME}(?:=|:[-=])(?:\\?["'])?)(?![\s"'\x60\\<[(){}|;&]|(?<!')\$|\$[({])${WORD}`,
    'g',
  ),
  new RegExp(`(aws_(?:secret_access_key|session_token)[ =]{1,9})(?=[\\w/+])${WORD}`, 'g'),
  new RegExp(`(Authorization["']: ?["']${SCHEME} )${VALUE}`, 'gi'),
  // A row of a table of the Vault CLI, such as `secret_id    …`
  new RegExp(String.raw`(^[\w-]{0,40}${NAME} {2,40})\S.*`, 'gim'),
  // The connection URL of Vault's MySQL plugin
  /(\w:)[^\s:"'${]{1,200}(?=@tcp\()/g,
  // A key share (32 bytes and an index byte), in base64 or hex. A port and an API path are none.
  /()(?<![\w+/])(?!\d+\/v1\/)(?:[A-Za-z0-9+/]{43,44}={0,2}|[0-9a-f]{66})(?![\w+/])/g,
]
