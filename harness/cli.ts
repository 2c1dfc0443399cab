#!/usr/bin/env node
import module from 'node:module'
import { setFlagsFromString } from 'node:v8'
import { runCommandLine } from './cli/command-line.ts'
import { handleEscapedErrors } from './drill/scenario/escaped-errors.ts'
import { exitWhenIdle } from './lib/exit.ts'
import { STATE } from './lib/state-folder.ts'

if (Number.parseInt(process.versions.node, 10) < 24) {
  process.stderr.write(`vault-drill needs Node 24 or newer; this is ${process.versions.node}\n`)
  process.exit(10)
}

// The cache halves the time that a command needs to load, also in the clients' process.
process.env.NODE_COMPILE_CACHE ??= `${STATE}/compile-cache`
module.enableCompileCache()

// Only garbage collection frees stream buffers. If V8's young generation may grow, collections
// become rare, and the buffers take 100 MB more. A drill needs the CPU time more than the memory.
if (process.argv[2] !== 'run') setFlagsFromString('--semi-space-growth-factor=1')
// V8 compacts the heap of a process that has become idle, which is when a drill measures latency.
else setFlagsFromString('--memory-reducer-gc-count=0')
// An audit report keeps thousands of verdicts, and V8 lets a heap grow to four times its live size.
if (process.argv[2] === 'evidence') setFlagsFromString('--heap-growing-percent=100')

if (process.env.NODE_USE_ENV_PROXY) {
  // Requests go to local containers, which a corporate proxy cannot reach.
  const { default: http } = await import('node:http')
  http.setGlobalProxyFromEnv?.({ HTTP_PROXY: 'http://127.0.0.1:9', NO_PROXY: '*' })
}

// Writing to standard output fails when `| head` closes the pipe, or when the disk is full.
process.stdout.on('error', ({ code }) => process.exit(code === 'EPIPE' ? 0 : 74))
handleEscapedErrors()
await runCommandLine()
exitWhenIdle()
