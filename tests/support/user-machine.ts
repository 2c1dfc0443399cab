import { join } from 'node:path'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import { minutes } from '../../harness/lib/time.ts'
import { createContainer } from '../../harness/sandbox/engine/containers.ts'
import { connectEngine } from '../../harness/sandbox/engine/engine.ts'
import { buildRunLabels } from '../../harness/sandbox/engine/sweep.ts'
import { type ImageName, resolveImages } from '../../harness/sandbox/images/images.ts'
import { CHECKOUT } from './checkout.ts'
import { shell } from './run-shell.ts'
import { buildNodeImage, buildTestImage } from './test-images.ts'

const FIXTURE = join(CHECKOUT, 'fixtures/user-machine')
const PROJECT = '/home/runner/my project'

/**
 * Starts `fixtures/user-machine`. Its user has installed the packed file, and has `backup.snap` with
 * its `keys`. `removeRun` removes the machine.
 */
export async function startUserMachine(run: string) {
  const engine = await connectEngine()
  const reference = await buildTestImage('user-machine', FIXTURE, { BASE: await buildNodeImage() })
  const labels = buildRunLabels(run)
  const volumes = { [`drill-${run}-docker`]: '/var/lib/docker', [`drill-${run}-home`]: '/home' }
  for (const Name of Object.keys(volumes))
    await engine.docker.createVolume({ Name, Labels: labels })
  const machine = await createContainer(engine.docker, {
    name: `drill-${run}`,
    image: { reference, entrypoint: ['bash', '/boot'] },
    labels,
    volumes,
    network: { name: 'bridge' },
    nestsContainers: true,
    cpuShares: 16 * 1024, // the weight of the containers of one cluster
    capabilities: ['SYS_ADMIN', 'NET_ADMIN', 'SYS_PTRACE', 'SYSLOG', 'DAC_READ_SEARCH'],
  })
  await machine.start()

  /** Runs a script as the user, in the project. Returns its output. @throws if it fails */
  async function asUser(script: string, env: Readonly<Record<string, string>> = {}) {
    const whole = `cd '${PROJECT}'; PATH=$PWD/node_modules/.bin:$PATH\n${script}`
    // The limit ends a process that has done its work, but does not exit.
    const command = ['runuser', '-u', 'runner', '--', 'timeout', '6m', 'bash', '-ec', whole]
    const { exitCode, output } = await machine.exec(command, { env, withinMs: minutes(10) })
    if (exitCode !== 0) throw new Error(`${script} ended with ${exitCode}:\n${output}`)
    return output
  }

  /** Copies images from this host's engine into one of the machine's. */
  async function loadImages(host: string, names: readonly ImageName[]) {
    const tags = Object.values(await resolveImages(engine, names)).map((each) => each.reference)
    await shell(
      `inside="docker exec -i ${machine.name} docker -H ${host}"
      missing=$(for tag in ${tags.join(' ')}; do $inside inspect $tag &> /dev/null || echo $tag; done)
      [ -z "$missing" ] || docker save $missing | $inside load`,
      CHECKOUT,
    )
  }

  const fill = `cp "$PACKED" .; node "$CHECKOUT/tests/support/save-snapshot.ts"
    cp "$CHECKOUT"/fixtures/user-machine/{library.js,vault-drill.yaml} .
    echo '{ "type": "module" }' > package.json
    docker cp . '${machine.name}:${PROJECT}'`
  await inNewFolder((folder) => shell(fill, folder))
  await machine.script(`chown -R runner: '${PROJECT}'`)
  await asUser('npm install --ignore-scripts --offline ./vault-drill-*.tgz')
  return { asUser, loadImages }
}
