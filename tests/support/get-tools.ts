import { ensureTool } from '../../harness/lib/packages/packages.ts'

/** The Debian package of each program that the project `tools` needs. */
const PACKAGES = {
  bzip2: 'bzip2',
  git: 'git',
  gpg: 'gnupg',
  jq: 'jq',
  python3: 'python3',
  restic: 'restic',
  script: 'bsdutils',
  shellcheck: 'shellcheck',
  'ssh-keygen': 'openssh-client',
  xz: 'xz-utils',
}

/**
 * The global set-up of the project `tools`. As root on Debian or Ubuntu, it installs what is missing.
 * @throws with the install command otherwise
 */
export default async function getTools(): Promise<void> {
  for (const [program, name] of Object.entries(PACKAGES)) {
    await ensureTool('sh', ['-c', `command -v ${program}`], [name])
  }
}
