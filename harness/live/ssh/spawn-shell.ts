import { spawn } from 'node:child_process'
import { PassThrough } from 'node:stream'
import { HostUnreachable, type OpenProcess } from '../../cluster/shell.ts'
import type { ShellPlace } from '../../runbook/procedure-host.ts'
import type { Ssh } from './ssh.ts'

/**
 * Starts a shell of a procedure, on this host or on a node.
 * @param environment applies on this host; a node has the environment of its login
 * @throws {HostUnreachable} if the node is not one of `hosts`
 */
export function spawnShell(
  command: readonly string[],
  { node, folder, user }: ShellPlace,
  environment: NodeJS.ProcessEnv,
  hosts: readonly Ssh[],
): OpenProcess {
  const words = user === undefined ? command : ['sudo', '-n', '-H', '-u', user, ...command]
  const [program = '', ...args] = words
  // In its own process group, the shell can end all that it has started when this process dies.
  const here = { cwd: folder, env: environment, detached: true }
  const ssh = hosts.find(({ settings }) => settings.node === node)
  const child = node === '' ? spawn(program, args, here) : ssh?.spawn(words)
  if (child === undefined) throw new HostUnreachable(`${node} is not a node of this cluster`)
  const output = new PassThrough({ encoding: 'utf8' })
  for (const stream of [child.stdout, child.stderr]) stream.pipe(output, { end: false })
  child.on('error', ({ message }) => output.write(message)).on('close', () => output.end())
  return { stream: child.stdin, output }
}
