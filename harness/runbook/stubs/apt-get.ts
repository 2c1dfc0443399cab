import { done, failed, type Stub } from './stub.ts'

export const aptGet: Stub<readonly string[]> = {
  names: ['apt-get'],
  parse: (args) => args,
  async run(args, { docker, node: host = 'operator' }) {
    const [verb, ...packages] = args.filter((arg) => !arg.startsWith('-'))
    if (verb === 'update') return done('')
    const [name = '', version = ''] = packages[0]?.split('=') ?? []
    if (verb !== 'install' || packages.length !== 1 || name !== docker.product || !version) {
      const known = `apt-get install ${docker.product}=VERSION`
      return failed(`E: the sandbox supports only: ${known}`, 100)
    }
    await docker.install(host, version.replace(/-\d+$/, ''))
    return done(`Setting up ${name} (${version}) ...\n`)
  },
}
