import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

/** Builds of images, browsers, all kinds of snapshot tests: CONTRIBUTING says when to run them. */
const SLOW = [
  'applications/applications',
  'backup/large-snapshot',
  'backup/locations/locations',
  'backup/seal/seal',
  'backup/expectations',
  'backup/upgrade',
  'commands/old-disk',
  'commands/gameday',
  'commands/snapshot-rpo',
  'commands/snapshot-test',
  'commands/snapshot-test-canary',
  'commands/snapshot-test-contents',
  'commands/sandbox',
  'commands/watch',
  'guest/*',
  'images/*',
  'package',
  'report/html',
  'run/noise',
  'runbook/backup-job',
  'runbook/oncall-policy',
  'synthetic/fill',
  'targets/docker/stubs/stubs',
  'targets/docker/compose',
  'targets/docker/monitoring',
  'targets/kubernetes/local/helm-rules',
  'targets/kubernetes/local/reset',
  'watch/memory',
].map((file) => `harness/${file}.contract.test.ts`)

/** Known bugs: ./drill run has to notice each. */
const KNOWN_BUGS = 'harness/run/known-bugs.contract.test.ts'

/** Sabotage that each tested objective has to notice. */
const CONTROLS = 'tests/driver/controls.contract.test.ts'

/** Each scenario with `true` in the place of one of its procedures. */
const IDLE = 'tests/driver/idle.contract.test.ts'

/** Small projects, and the answer that each has to get. */
const CASES = 'tests/driver/cases.contract.test.ts'

/** Every kind of fault, on one cluster for each target. */
const FAULTS = 'harness/run/faults.contract.test.ts'

/** The limits only end a test that hangs. The first test of a bare host builds images. */
const WITH_CLUSTERS = { fileParallelism: false, testTimeout: 900_000, hookTimeout: 1_800_000 }

/** Node loads the files itself, as in a run. Only then can scenarios import 'vault-drill'. */
const NATIVE = { experimental: { viteModuleRunner: false, nodeLoader: false } }

// A test that fails now and then is a finding: no test is retried.
export default defineConfig({
  test: {
    retry: 0,
    projects: [
      {
        test: {
          name: 'unit',
          include: ['{harness,tests}/**/*.test.ts'],
          exclude: ['**/*.contract.test.ts'],
          ...NATIVE,
          // Files share their workers, so the libraries are loaded once.
          isolate: false,
          maxWorkers: availableParallelism(), // by default one core stays idle: half of a CI runner
          testTimeout: 300_000, // for a busy host; no test waits on purpose
          hookTimeout: 300_000,
        },
      },
      {
        test: {
          name: 'contract',
          include: ['harness/**/*.contract.test.ts'],
          exclude: [...SLOW, KNOWN_BUGS, CONTROLS, IDLE, CASES, FAULTS],
          ...NATIVE,
          ...WITH_CLUSTERS,
          // They mostly wait for servers. `./drill run` also runs two clusters on two cores.
          fileParallelism: true,
          maxWorkers: 2,
        },
      },
      { test: { name: 'faults', include: [FAULTS], ...WITH_CLUSTERS } },
      { test: { name: 'slow', include: SLOW, ...WITH_CLUSTERS } },
      { test: { name: 'known-bugs', include: [KNOWN_BUGS], testTimeout: 900_000 } },
      { test: { name: 'controls', include: [CONTROLS], ...NATIVE, testTimeout: 1_800_000 } },
      {
        test: {
          name: 'idle',
          include: [IDLE],
          ...NATIVE,
          testTimeout: 1_800_000,
          maxConcurrency: 2,
        },
      },
      { test: { name: 'cases', include: [CASES], ...NATIVE, testTimeout: 1_800_000 } },
    ],
  },
})
