import type { TestProject } from 'vitest/node'
import { STACK_IMAGES } from '../../harness/drill/suite/clusters.ts'
import { connectEngine } from '../../harness/sandbox/engine/engine.ts'
import { resolveImages } from '../../harness/sandbox/images/images.ts'
import { DEFAULT_PROJECTS, toProject } from '../runner/selection.ts'

/** Gets the common images before the first test, because a build would starve a running cluster. */
export default async function getImages({ name }: TestProject): Promise<void> {
  const ofKubernetes = DEFAULT_PROJECTS.includes(toProject(name)) ? [] : (['kubernetes'] as const)
  await resolveImages(await connectEngine(), ['vault', ...STACK_IMAGES, ...ofKubernetes])
}
