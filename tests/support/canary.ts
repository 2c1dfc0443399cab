import { Secret } from '../../harness/lib/secret.ts'
import { findSecrets } from '../../harness/verdict/record/secrets.ts'

/** No pattern recognizes this value, and no project marks it as secret. */
export const CANARY = 'yellowbird'

/** The settings below `runbook` that put the canary into a variable and a substitution. */
export const CANARY_SETTINGS = {
  environment: { COLOUR: `${CANARY}-variable` },
  substitutions: { [`${CANARY}-written`]: `${CANARY}-executed` },
  'may-fail': { [`ls /${CANARY}-harmless`]: [1, 2] },
}

/** A procedure with the canary in its headings, prose and commands. `command` is in line 13. */
export const writeCanaryProcedure = (command: string): string => `# Check ${CANARY}-heading

Tell ${CANARY}-prose that you begin. This takes 1 min.

\`\`\`sh
echo ${CANARY}-command ${CANARY}-written "$COLOUR"
ls /${CANARY}-harmless
\`\`\`

\`\`\`sh
# ${CANARY}-comment
echo "$COLOUR"
${command}
\`\`\`
`

/** The files below a folder that have the canary, also compressed or encoded. */
export const findCanary = (folder: string): Promise<readonly string[]> =>
  findSecrets(folder, [new Secret(CANARY)])
