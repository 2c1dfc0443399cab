import { loadProject } from '../../harness/project/project.ts'

/** The project whose catalogue has every scenario of this repository. */
export const TEST_PROJECT = loadProject(import.meta.dirname)
