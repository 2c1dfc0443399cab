import { spawn } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { shellQuote } from '../lib/quoted.ts'
import { maskSecrets, Secret } from '../lib/secret.ts'
import { findDeclared, listRetries, type MayFail, RETRY_ADVICE, RETRY_LOOP } from './failures.ts'
import { findProcedure } from './find-procedure.ts'
import { readProcedure } from './procedure.ts'
import { runBlock } from './run-block.ts'
import { exposeNamedValues } from './substitutions.ts'
import { type FailureRules, Terminal } from './terminal.ts'

/** The strict shell, with the bash of this host. */

async function open(): Promise<Terminal> {
  const terminal = await Terminal.open(async ([program = '', ...args]) => {
    const child = spawn(program, args, { detached: true, cwd: tmpdir(), stdio: 'pipe' })
    return { stream: child.stdin, output: child.stdout.setEncoding('utf8') }
  })
  onTestFinished(() => terminal.kill())
  return terminal
}

const strict = (mayFail: MayFail = {}): FailureRules => ({
  tolerate: (failure) => findDeclared(failure, mayFail) !== undefined,
})

const run = async (block: string, rules = strict()) => (await open()).run(block, rules, 20_000)

test.each([
  ['false', 'false'],
  ['ls /none | cat', 'ls /none'],
  ['! true; echo a', '! true'],
  ['! false | true; echo a', '! false | true'],
  ['! test -d "$(echo /)"; echo a', '! test -d "$(echo /)"'],
  ['f() { false; true; }; ! f; echo a', '! f'],
  ['true | false | cat', 'false'],
  ['test -f /none && echo OK', 'test -f /none'],
  ['f() { [ -f /none ] && return 0; }; f', 'f'],
  ['cd /none && echo yes', 'cd /none'],
  ['test -f /none && test -d /', 'test -f /none'],
  ['[ -d / ] && false', 'false'],
  ['[ -d / ] && cd /none && true', 'cd /none'],
  ['[ -f /none ] && true; [ -f /other ]', '[ -f /other ]'],
  ['f() { [ -f /none ] && return; return 1; }; f', expect.stringMatching(/^(f|return 1)$/)],
  ["bash -c '[ -f /none ] && true; exit 1'", expect.stringContaining('exit 1')],
  ['true && false && true', 'false'],
  ['false || false && true', 'false'],
  ['false || ls /none && true', 'ls /none'],
  ['true &&\n  ls \\\n /none >/dev/null 2>&1 &&\n  true', 'ls /none > /dev/null 2>&1'],
  ['[[ -f /none ]] && [[ a ]]', '[[ -f /none ]]'],
  ['[[ $none ]] && [[ a ]]', '[[ -n $none ]]'],
  ['(( 1 > 2 )) && (( 1 ))', '(( 1 > 2 ))'],
  ['f() { false; echo later; }; f', 'false'],
  ['f() { false; echo later; }; f && true', 'false'],
  ['f() { false | true; }; f', 'false'],
  ['f() { return 3; }; f && true', 'f'],
  ['f() { return 3; }; f | cat', 'f'],
  ['(false; echo later)', 'false'],
  ['(false; echo later) && true', 'false'],
  ['true; (ls /none) && true', 'ls /none'],
  ['false | (cat) && true', 'false'],
  ['(exit 3) && true', 'exit 3'],
  ['{ false; echo later; } | cat', 'false'],
  ['false | while read -r a; do :; done', 'false'],
  ['for i in 1 2; do false; echo later; done', 'false'],
  ['for i in $(false); do :; done', 'false'],
  ['if true; then false && true; fi', 'false'],
  ['if false; then :; else false && true; fi', 'false'],
  ['case a in a) false | true ;; esac', 'false'],
  ['export X=$(false)', 'false'],
  ['echo later $(false)', 'false'],
  ['echo later "`false | cat`"', 'false'],
  ['echo later "$(true\n  false | cat\n  true)"', 'false'],
  ['x=$(false && true; true)', 'false'],
  ['cat <<END\nlater $(false)\nEND', 'false'],
  ['cat <<END | false && true\ntext\nEND', 'false'],
  ['cat <(false)', 'false'],
  ['cd /none', 'cd /none'],
  ['no-such-program', 'no-such-program'],
  ["bash -c 'false; echo later'", 'false'],
  ["bash -c 'false | true'", 'false'],
  ['bash <<END\nfalse\necho later\nEND', 'false'],
  ["echo 'false; echo later' | bash -s", 'false'],
  ['eval "false; echo later"', 'false'],
  ['false || true; false', 'false'],
  ["trap 'true' ERR; false", 'false'],
  ['set +e; false', 'false'],
  ['false & wait $!', 'wait $!'],
  ['false & wait', 'false'],
  ['true & ls /none & true & wait 2> /dev/null', 'ls /none'],
  ['no-such-program & sleep 0.1; wait', 'no-such-program'],
  ['set -eu; for i in / /none; do ls $i & done; wait', 'ls $i'],
  ['false | cat & wait', 'false | cat'],
  ['true && false && true & wait', 'false'],
  ['(ls /none) & (true) & wait', 'ls /none'],
  ['(exit 3) & wait', 'exit 3'],
  ['{ false; true; } & wait', 'false'],
  ['(false; true) & wait $!', 'false'],
  ['f() { false; true; }; f & wait', 'false'],
  ['f() { return 3; }; f & wait', expect.stringMatching(/^(f|return 3)$/)],
  ['f() { false & }; g() { wait; }; f; g', 'false'],
  ['{ false & wait; } &\nwait', 'false'],
  ["bash -c 'false; true' & wait", 'false'],
  ["bash -c 'false & sleep 0.1; wait'", 'false'],
  ['false & true & wait $!; wait', 'false'],
  ['false & a=$!; true & wait $a $!', 'false'],
  ['{ sleep 0.2; exit 3; } | cat & wait', expect.stringContaining('exit 3')],
  ['ls /none | sleep 0.2 & wait', 'ls /none | sleep 0.2'],
  ['read -r -p "Continue?" answer', 'read -r -p "Continue?" answer'],
  ['#!/bin/bash\nfalse', 'false'],
  ['. <(echo false)', 'false'],
  ['python3 -c "exit(1)" | head -1', 'python3 -c "exit(1)"'],
])('%j ends its step at %j', async (block, command) => {
  const { failure, output } = await run(`${block}\necho later`)
  expect(failure?.command).toEqual(command)
  expect(output).not.toContain('later')
})

test.each([
  'false | true',
  'false && true',
  'while read -r a; do :; done < /none',
  'exit 3',
  'return 3',
  'if then',
  `: \${none:?}`,
  'echo $((1 / 0))',
  '#!/bin/bash\ntrap true EXIT\nexit 3',
  '#!/usr/bin/env python3\nexit(3)',
])('%j fails as the end of a step', async (block) => {
  expect((await run(block)).exitCode).not.toBe(0)
})

test.each([
  ['test -e /none && echo locked || echo no lock', 'no lock'],
  ['[ -f /none ] && rm /none; echo a', 'a'],
  ['echo a; [[ -f /none ]] && rm /none', 'a'],
  ['[ -d / ] && test -f /none && rm /none; echo a', 'a'],
  ['command -v no-such-program && false; echo a', 'a'],
  ['for i in 1 2; do (( i > 2 )) && false; done; echo a', 'a'],
  ['f() { [ -f /none ] && rm /none; }; f; echo a', 'a'],
  ["bash -c '[ -f /none ] && rm /none'; echo a", 'a'],
  ['false || true | cat; echo a', 'a'],
  ['false || for i in 1; do echo a; done', 'a'],
  ['false || x=$(echo a); echo $x', 'a'],
  ['false || eval echo a', 'a'],
  ['f() { echo a; }; false || f', 'a'],
  ['true; (false) || echo a', 'a'],
  ['true; (grep -q a /dev/null) || echo a', 'a'],
  ['x=$(true); (exit 2) || echo a', 'a'],
  ['true && { (false) || echo a; }', 'a'],
  ['x=$(false) || echo a', 'a'],
  ['if false | true; then echo a; fi', 'a'],
  ['if false; then :; elif false; then :; else echo a; fi', 'a'],
  ['f() { false; echo a; }; if f; then :; fi', 'a'],
  ['f() { return 1; }; f || echo a', 'a'],
  ['i=0; until [ $i = 2 ]; do ((i++)); done; echo $i', '2'],
  ['echo a | while read -r x; do echo $x; done', 'a'],
  ['! false; ! true | false; echo a', 'a'],
  ['! true || echo a', 'a'],
  ['! true && echo b; echo a', 'a'],
  ['if ! true; then :; else ! true | false; fi; echo a', 'a'],
  ['f() { ! true; }; if f; then :; fi; echo a', 'a'],
  ['f() { true; false; }; ! f; echo a', 'a'],
  ['yes | head -1', 'y'],
  ['while true; do echo y; done | head -1', 'y'],
  ['python3 -c "while 1: print(1)" | head -1 > /dev/null', expect.stringContaining('Broken pipe')],
  ['false & (false; true) & sleep 0.1; echo a', 'a'],
  ['false & (false; echo a) & wait || true', 'a'],
  ['false & wait $! || echo a; true & wait', 'a'],
  ['(false; exit 1) & wait $! || echo a; true & wait', 'a'],
  ['false || true & { false || true; } & wait; echo a', 'a'],
  ['if ! false; then true & fi; wait; echo a', 'a'],
  ['true; { true; [ -f /none ] && rm /none; } & wait; echo a', 'a'],
  ['true; [ -f /none ] && rm /none & wait; echo a', 'a'],
  ['f() { [ -f /none ] && rm /none; }; f & wait; echo a', 'a'],
  ['sleep 99 & sleep 0.1; kill $!; wait; echo a', 'a'],
  ['while :; do false; sleep 0.1; done & sleep 0.3; kill $!; wait; echo a', 'a'],
  ['false & disown; wait; echo a', 'a'],
  ['false & wait -n || echo a; wait', 'a'],
  ['(exit 3) & wait $! || echo $?', '3'],
  ['false & (wait; echo a)', 'a'],
  ['yes | head -1 & wait', 'y'],
  ["bash -c 'false; echo a' || true", 'a'],
  ["bash -c 'false || echo a'", 'a'],
  ['bash <<END\nfalse || true\nif false; then :; fi\n! true\necho a\nEND', 'a'],
  ['bash <<END || true\nfalse\necho a\nEND', 'a'],
  ['eval "false || echo a"', 'a'],
  ['cat <<-END\n\t$((1 + 1))  false\nEND', '2  false'],
  ['echo a > /dev/null; echo $_', 'a'],
  ['false || echo $?', '1'],
  [`true | false || echo "\${PIPESTATUS[@]}"`, '0 1'],
  [`[[ ab =~ a(.) ]]; echo \${BASH_REMATCH[1]}`, 'b'],
  ['set -euo pipefail; IFS=,; false || echo a; x=$(echo b)', 'a'],
  ['exec 8> /dev/null 9> /dev/null; false || echo a', 'a'],
  ["alias say='echo a'\nsay", 'a'],
  ['echo a; exit 0; echo b', 'a'],
  ['#!/bin/bash\nf() {\n  false || echo a\n}\ntrap f EXIT\ntrue', 'a'],
  ['#!/usr/bin/env python3\nprint(1)', '1'],
  ['f=$(mktemp); echo "false; echo a" > $f; bash $f; rm $f', 'a'],
])('%j does not fail, and prints %j', async (block, printed) => {
  const { output, ...rest } = await run(block)
  expect({ ...rest, output: output.trim() }).toEqual({ exitCode: 0, output: printed })
})

test.each([
  ['for i in 1 2; do false && break; done', true],
  ['for ((i = 0; i < 2; i++)); do false && exit 0; sleep 0; done', true],
  ['f() { while true; do false && return; done; }; f', true],
  ['for i in 1 2; do true && false && { echo up; break; }; done', true],
  ['for i in 1 2; do echo a | grep -q b && break; done', true],
  ['for i in 1 2; do x=$(false) && break; done', true],
  ['f() { false; true; }; for i in 1 2; do f && break; done', true],
  ["bash -c 'for i in 1 2; do false && break; done'", true],
  ['false && exit 0', false],
  ['for i in 1 2; do false && exit 1; done', false],
  ['for i in 1 2; do false && continue; done', false],
  ['for i in 1 2; do false && echo break; done', false],
  ['for i in 1 2; do true && { false; break; }; done', 'only before the run'],
  ['for i in 1; do f() { false && return; }; done; f', false],
  ['for i in 1 2; do [ $i = 2 ] && break; done; false', false],
  ['for i in 1 2; do false && break || true; done; false', false],
  ['for i in 1 2; do if false; then break; fi; done; false', false],
])('%j fails, and whether it gets the advice for a retry is %j', async (block, isAdvised) => {
  const step = { number: 1, title: '', line: 1, text: '', blocks: [block] }
  const { advice } = await runBlock(await open(), findProcedure('backup'), step)
  expect(advice.includes(RETRY_ADVICE)).toBe(isAdvised === true)
  expect(listRetries(block)).toHaveLength(isAdvised ? 1 : 0)
})

test.each([
  [1, 0, 'later\n'],
  [5, 0, 'later\n'],
  [6, 1, ''],
])('the advised loop, where try %i succeeds, has the status %i', async (good, exitCode, output) => {
  const loop = RETRY_LOOP.replace('COMMAND', `test $((++calls)) = ${good}`)
  expect(listRetries(loop)).toEqual([])
  expect(await run(`sleep() { :; }\n${loop}\necho later`)).toMatchObject({ exitCode, output })
})

test.each([
  ['#!/bin/bash\nfalse\ntrue', 0],
  ['#!/bin/bash\nset -e\nfalse\ntrue', 1],
  ['false\ntrue', 1],
])('where scripts keep their own error handling, %j has status %i', async (block, status) => {
  const terminal = await open()
  await terminal.run('true', strict(), 20_000)
  const { exitCode } = await terminal.run(block, { ...strict(), trustsScripts: true }, 20_000)
  expect(exitCode).toBe(status)
})

test('a failure has its line and exit status', async () => {
  const { failure } = await run('true\n\nls /none | cat')
  expect(failure).toMatchObject({ line: 3, status: 2 })
})

test('a background command has its own line, unless an earlier block has started it', async () => {
  expect((await run('true &\nls /none &\nwait')).failure).toMatchObject({ line: 2, status: 2 })
  const terminal = await open()
  await terminal.run('false &', strict(), 20_000)
  const { failure } = await terminal.run('true\ntrue\nwait', strict(), 20_000)
  expect(failure).toMatchObject({ command: 'false', line: 3 })
})

test.each([
  ['ls /none', 0],
  ['ls /none & wait', 0],
  ['{ true; ls /none; } & wait', 0],
  ['f() { ls /none; }; f & wait', 0],
  ['X=1 ls "/none" -l | cat', 0],
  ['ls /none && false', 0],
  ['x=$(ls /none)', 0],
  ['(ls /none)', 0],
  ['f() { ls /none; }; f', 0],
  ['env ls /none', 0],
  ["bash -c 'ls /none'", 0],
  ["bash -ec 'ls /none'", 0],
  ['eval ls /none', 0],
  ['ls /none; ls /other .', 2],
  ['ls /none; bash <(echo exit 2)', 2],
  ["ls /none; bash -s <<< 'exit 2'", 2],
  ['ls /none-other', 2],
  ['ls /none | false', 1],
  ['ls /none; ls /other $(ls /none)', 2],
  ['false', 1],
])('where "ls /none" may exit with 2, %j has status %i', async (block, exitCode) => {
  const rules = strict({ 'ls /none': [2], false: [2] })
  const { failure } = await run(`true\n${block}`, rules)
  expect(failure?.status ?? 0, failure?.command).toBe(exitCode)
})

test.each([
  ['is cut with the command', 'x'.repeat(180), 'sesame-opens-the-door'],
  ['has quotes', 'x', 'sesame"opens'],
  ['has several lines', 'x', 'sesame\nopens'],
])('the reason of a failure does not show a secret that %s', async (_, word, secret) => {
  const secrets = [new Secret(secret)]
  const procedure = { ...findProcedure('backup'), origin: 'user', secrets } as const
  const step = { number: 1, title: '', line: 1, text: '', blocks: [`false ${word} '${secret}'`] }
  const { why, advice } = await runBlock(await open(), procedure, step)
  expect(why).toContain('ended with exit status 1')
  expect(maskSecrets([why, ...advice].join('\n'), secrets)).not.toContain('sesame')
})

test('a failure has the line of its block, and not of a comment with the same command', async () => {
  const step = '1. Try\n   <!--\n   false\n   -->\n   ```sh\n   false\n   ```'
  const procedure = readProcedure(writeScript(`## Procedure\n${step}`))
  const terminal = await open()
  const results = await Promise.all(procedure.steps.map((it) => runBlock(terminal, procedure, it)))
  expect(results).toMatchObject([{ line: 8 }])
})

test('variables and functions stay from block to block, but not those of a script', async () => {
  const terminal = await open()
  const type = (block: string) => terminal.run(block, strict(), 20_000)
  await type('x=1; f() { false && true; }; ! true && :')
  await type('#!/bin/sh\nset -e; x=2; exit 0')
  expect(await type('echo $x')).toEqual({ exitCode: 0, output: '1\n' })
  expect(await type('\nf; true')).toMatchObject({ failure: { command: 'false', line: 2 } })
})

test.each([
  ['ssh', 'false'],
  ['ssh || true', undefined],
  ['ssh & wait', 'false'],
])('with a script on another host, %j has the failure %j', async (block, command) => {
  const [local, remote] = [await open(), await open()]
  const calls = '$DRILL_CALLS'
  const session = remote
    .buildStrictCommand('false; true', local, calls)
    .replace(shellQuote(calls), `"${calls}"`)
  const ssh = block.replace('ssh', `env -u BASH_ENV setsid -w sh -c ${shellQuote(session)}`)
  expect((await local.run(ssh, strict(), 20_000)).failure?.command).toBe(command)
})

/** Sources a file with this text, and runs a block. */
async function runWithLibrary(library: string, block: string) {
  const folder = mkdtempSync(join(tmpdir(), 'drill-library-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'library.sh'), library)
  return run(`. ${folder}/library.sh\n${block}\necho later`)
}

test.each([
  'f() { false | cat; }',
  'g() { false && true; }\nf() { g; true; }',
  'false; f() { :; }',
])('the failure in the sourced file %j ends the step', async (library) =>
  expect((await runWithLibrary(library, 'f')).failure?.command).toBe('false'),
)

test('background jobs that enter the same file at once do not garble their reports', async () => {
  const library = `# ${'x'.repeat(70_000)}\nf() { true; }`
  const { output } = await runWithLibrary(library, 'for i in {1..12}; do f & done; wait')
  expect(output).toContain('later')
})

test('a block that does not end is killed', async () => {
  const terminal = await open()
  await expect(terminal.run('sleep 99', strict(), 50)).rejects.toThrow('did not end within')
})

const LOCK = 'mkdir $lock; trap "false; rmdir $lock" EXIT'

test.each([
  ['a command fails', `${LOCK}; false`],
  ['a command fails in a subshell', `${LOCK}; echo $(false)`],
  ['a command fails in an inline script', `bash -c '${LOCK}; false'`],
  ['a command fails in a script block', `#!/bin/bash\n${LOCK}; false`],
  ['the time is up', `${LOCK}; sleep 99`],
  ['the time is up in a script file', 'bash $script'],
  ['the step handles SIGTERM, and a command fails', `${LOCK}; trap true TERM; echo $(false)`],
  ['the step handles SIGTERM, and the time is up', `${LOCK}; trap true TERM; sleep 99`],
])('when %s, the trap runs, and no later command does', async (_, block) => {
  const script = writeScript(`${LOCK}; sleep 99`)
  const terminal = await open()
  await terminal.run(`export script=${script} lock=${script}.lock`, strict(), 20_000)
  const withinMs = /sleep|script$/.test(block) ? 3000 : 20_000
  await terminal.run(`${block}\ntouch $lock.later`, strict(), withinMs).catch(() => {})
  expect(globSync(`${script}.lock*`)).toEqual([])
})

test.each(['EXIT', 'EXIT TERM'])('a trap for %s runs when its procedure ends', async (signals) => {
  const lock = `${writeScript('')}.lock`
  const terminal = await open()
  await terminal.run(`mkdir ${lock}; trap 'rmdir ${lock}' ${signals}`, strict(), 20_000)
  expect(existsSync(lock)).toBe(true)
  await terminal.kill()
  expect(existsSync(lock)).toBe(false)
})

test('a process that ignores SIGTERM is killed', async () => {
  const script = writeScript("trap '' TERM; while sleep 0.1; do touch $0.alive; done")
  await (await open()).run(`bash ${script}`, strict(), 1000).catch(() => {})
  await sleep(300)
  rmSync(`${script}.alive`)
  await sleep(500)
  expect(existsSync(`${script}.alive`)).toBe(false)
}, 30_000)

test('no step is skipped when the writer of the step before closes the pipe late', async () => {
  const terminal = await open()
  const holdPipe = '{ sleep 0.2; echo closed > "$_drill_folder/late"; } 3> "$_drill_folder/steps" &'
  await terminal.run(`${holdPipe} late=$_drill_folder/late`, strict(), 20_000)
  await sleep(1000)
  const next = await terminal.run('cat "$late"', strict(), 20_000)
  expect(next).toEqual({ exitCode: 0, output: 'closed\n' })
})

test('no file keeps the text of a failed step', async () => {
  const { output } = await run('echo "$_drill_folder"; false')
  expect(output).toMatch(/^\/tmp\/drill-/)
  expect(globSync(`${output.trim()}/{step-*,message.*}`)).toEqual([])
})

test('a new shell can take over the variables, functions and folder of another', async () => {
  const first = await open()
  await first.run(`HOME=/none; a=$'1\\n2'; b=(3 4); f() {\n echo 5\n}; cd /usr`, strict(), 20_000)
  const second = await open()
  await second.run(await first.saveState(), { tolerate: () => true }, 20_000)
  const { output, failure } = await second.run(
    `echo $a \${b[1]} $(f) $PWD; false`,
    strict(),
    20_000,
  )
  expect([output.trim(), failure?.command]).toEqual(['1 2 4 5 /usr', 'false'])
})

test.each([
  [`echo '{"key":"$(drill-value a)","b":"$b"}'`, '{"key":"A","b":"$b"}'],
  [`kubectl exec pod -- sh -c 'login $(drill-value a)'`, 'exec pod -- sh -c login A'],
  ["cat <<'END'\n$(drill-value a) $b `c` \\d\nEND", 'A $b `c` \\d'],
  [`ssh node 'init; login $(drill-value a)'`, 'node init; login $(drill-value a)'],
])('the named value in %j gives %j', async (block, printed) => {
  const programs = 'drill-value() { echo A; }; kubectl() { echo "$@"; }; ssh() { echo "$@"; }'
  expect((await run(`${programs}\n${exposeNamedValues(block)}`)).output.trim()).toBe(printed)
})

test.each([
  ['! false', 1],
  ['! false || exit 1; true', 1],
  ['f() { false; }; ! f', 1],
  ['false || true', 0],
  ['if ! false; then true; fi', 0],
  ['until ! false; do true; done', 0],
])('in `%s`, %i commands fail as a negative test', async (block, count) => {
  const starts = new Set<number>()
  const begun = Date.now()
  const onNegated = ({ from, to }: { from: number; to: number }) => {
    if (begun <= from && from <= to && to <= Date.now() + 1) starts.add(from)
  }
  await run(block, { ...strict(), onNegated })
  expect(Math.min(starts.size, 1)).toBe(count)
})

test.each([
  ['set -e', 'set -euo pipefail\nfalse\ntrue', 3],
  ['its last line', 'true\n[ -n "" ] && echo pruned', 3],
  ['a function', 'main() {\n  true\n  exit 4\n}\nmain', 4],
  ['a clean-up', "f() {\n  true\n}\ntrap 'f; true' EXIT; set -e\nfalse\ntrue", 6],
  ['a repeated command', 'set -e; n=2\n((--n))\n((--n))\n((--n))', 4],
  ['a subshell', 'set -e\n( false )\ntrue', 3],
  ['a substitution', 'set -e\nx=$(true; false)\ntrue', 3],
  ['its own RETURN trap', 'trap true RETURN\nfalse', undefined],
])('a script that fails with %s names its line', async (_, text, line) => {
  const { failure } = await run(`bash ${writeScript(text)}`)
  expect(failure?.script?.line).toBe(line)
  expect(failure).toBeDefined()
})

test('noting the line changes nothing in a script', async () => {
  const text = `set -aeu
env | grep _drill_ || :
true a b; echo $_
false | true; echo \${PIPESTATUS[*]}
false || echo $?
inner() { :; }
outer() { trap 'echo left' return; inner; echo inside; }
outer`
  expect((await run(`bash ${writeScript(text)}`)).output).toBe('b\n1 0\n1\ninside\nleft\n')
})

function writeScript(text: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'script-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'job.sh'), `#!/bin/bash\n${text}\n`)
  return join(folder, 'job.sh')
}
