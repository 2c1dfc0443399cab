import { createPrivateKey, createPublicKey, KeyObject, webcrypto } from 'node:crypto'
import { Secret } from './secret.ts'

/** The certificate authority of one cluster. It is discarded with the cluster. */
export type Authority = {
  /** The CA certificate that clients trust, as PEM. */
  readonly ca: string
  /** The signing key, as PKCS #8 PEM. */
  readonly key: Secret
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
/** A backup job runs up to a year ahead, and clients may refuse a lifetime above 398 days. */
const LIFETIME_MS = 397 * 24 * 3_600_000
/** Certificates are backdated by this much, because a Docker VM's clock may lag the host's. */
const BACKDATED_MS = 600_000

export async function createAuthority(): Promise<Authority> {
  const x509 = await loadX509()
  const keys = await generateKeys()
  const root = await x509.X509CertificateGenerator.createSelfSigned({
    name: 'CN=vault-drill',
    keys,
    signingAlgorithm: ALGORITHM,
    ...buildValidity(LIFETIME_MS),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  })
  return { ca: `${root.toString('pem')}\n`, key: exportPem(keys.privateKey) }
}

/** Issues a server and client certificate. The first name is the CN; all names and IPs are SANs. */
export async function issueCertificate(
  { ca, key }: Authority,
  wanted: {
    readonly names: readonly [string, ...string[]]
    readonly ips: readonly string[]
    readonly lifetimeMs?: number
  },
): Promise<{ readonly cert: string; readonly key: Secret }> {
  const x509 = await loadX509()
  const signer = createPrivateKey(key.reveal())
  const pair = await generateKeys()
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${wanted.names[0]}`,
    issuer: new x509.X509Certificate(ca).subject,
    publicKey: pair.publicKey,
    signingKey: signer.toCryptoKey(ALGORITHM, true, ['sign']),
    signingAlgorithm: ALGORITHM,
    ...buildValidity(wanted.lifetimeMs ?? LIFETIME_MS),
    extensions: [
      new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
      new x509.SubjectAlternativeNameExtension([
        ...wanted.names.map((value) => ({ type: 'dns', value }) as const),
        ...wanted.ips.map((value) => ({ type: 'ip', value }) as const),
      ]),
      await x509.AuthorityKeyIdentifierExtension.create(
        createPublicKey(signer).toCryptoKey(ALGORITHM, true, ['verify']),
      ),
    ],
  })
  return { cert: `${certificate.toString('pem')}\n`, key: exportPem(pair.privateKey) }
}

/** Returns a signing request as PEM, for a subject such as `CN=a`. Its private key is discarded. */
export async function createSigningRequest(subject: string): Promise<string> {
  const x509 = await loadX509()
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: subject,
    keys: await generateKeys(),
    signingAlgorithm: ALGORITHM,
  })
  return request.toString('pem')
}

/** Loads the X.509 library on first use, because the import takes 0.15 s. */
async function loadX509() {
  await import('reflect-metadata')
  return import('@peculiar/x509')
}

const buildValidity = (lifetimeMs: number) => ({
  notBefore: new Date(Date.now() - BACKDATED_MS),
  notAfter: new Date(Date.now() + lifetimeMs),
})

const generateKeys = () => webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])

const exportPem = (key: webcrypto.CryptoKey): Secret =>
  new Secret(KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString())
