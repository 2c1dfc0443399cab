import { STACK_IMAGES } from '../../harness/drill/clusters.ts'
import { connectEngine } from '../../harness/sandbox/engine/engine.ts'
import { resolveImages } from '../../harness/sandbox/images/images.ts'

/** Gets the common images before the first test, because a build would starve a running cluster. */
export default async function getImages(): Promise<void> {
  await resolveImages(await connectEngine(), ['vault', 'kubernetes', ...STACK_IMAGES])
}
