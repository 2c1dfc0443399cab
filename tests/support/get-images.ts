import { connectEngine } from '../../harness/docker/engine.ts'
import { resolveImages } from '../../harness/images/images.ts'
import { STACK_IMAGES } from '../../harness/run/clusters.ts'

/** Gets the common images before the first test, because a build would starve a running cluster. */
export default async function getImages(): Promise<void> {
  await resolveImages(await connectEngine(), ['vault', 'kubernetes', ...STACK_IMAGES])
}
