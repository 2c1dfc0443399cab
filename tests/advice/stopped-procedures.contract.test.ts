import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Sandbox } from '../../harness/drill/library/sandbox.ts'
import { startCluster } from '../../harness/drill/library/start.ts'
import { getErrorMessage } from '../../harness/lib/error-message.ts'
import { loadProject } from '../../harness/project/project.ts'
import { resolveRunbook } from '../../harness/runbook/user-runbook.ts'
import { addToProject, type Files, PROJECT, writeFiles } from './files.ts'
import { PAGE, SITE, STOPPED_PROCEDURES } from './stopped-procedures.ts'

test('each procedure stops with its advice, and reaches its end once that is applied', async () => {
  const messages = await runAll(STOPPED_PROCEDURES.map(({ files }) => files))
  const edited = STOPPED_PROCEDURES.flatMap(({ says, files, apply }, i) => {
    const message = messages[i] ?? 'the procedure did not stop'
    expect.soft(message).toContain(says)
    return message.includes(says) ? [apply(message, files)] : []
  })
  expect(await runAll(edited)).toEqual(edited.map(() => undefined))
})

/**
 * Runs the page of each project with the settings of that project, and returns why it has stopped.
 * They share one sandbox, which has the site, the tools and the setup of them all.
 */
async function runAll(projects: readonly Files[]) {
  const shared = projects.reduce((all, each) => addToProject(all, '', each[PROJECT] ?? ''), SITE)
  const folder = writeFiles(shared)
  await using sandbox = await startCluster({ project: folder })
  const messages: (string | undefined)[] = []
  for (const files of projects) messages.push(await runPage(sandbox, files))
  return messages
}

async function runPage(sandbox: Sandbox, files: Files): Promise<string | undefined> {
  const folder = writeFiles(files)
  const runbook = resolveRunbook(loadProject(folder))
  const operator = await sandbox.openOperator()
  return operator.run(join(folder, PAGE), { runbook }).then(() => undefined, getErrorMessage)
}
