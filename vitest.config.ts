import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { scenarios } from './harness/vitest-plugin.ts'

/** Node loads the files itself, as in a run. Only then can scenarios import 'vault-drill'. */
const NATIVE = { experimental: { viteModuleRunner: false, nodeLoader: false } }

/** The limits only end a test that hangs. */
const WITHOUT_CLUSTERS = { testTimeout: 300_000, hookTimeout: 300_000 }
const IN_SHARED_WORKERS = {
  ...WITHOUT_CLUSTERS,
  isolate: false, // so the libraries are loaded once
  maxWorkers: availableParallelism(), // by default one core stays idle: half of a CI runner
}
const WITH_CLUSTERS = {
  globalSetup: ['tests/support/get-images.ts', 'tests/support/package.ts'],
  setupFiles: ['tests/support/wait-for-package.ts'],
  testTimeout: 1_800_000,
  hookTimeout: 1_800_000,
}

/** These contract tests need the host to themselves. */
const ALONE = [
  // They assert a time, or take all cores.
  'harness/backup/isolation/bubblewrap',
  'harness/backup/large-snapshot',
  'harness/cli/ci/write-job',
  'harness/cli/watch',
  'harness/drill/suite/noise',
  'harness/drill/traffic/clients',
  'harness/watch/memory',
  'tests/{compose,engine-proxy,engines,red-night,tutorials}',
  // They count the engine's containers, or remove its images.
  'harness/cli/snapshot-test',
  'harness/sandbox/engine/sweep',
  'harness/sandbox/images/*',
  'tests/package',
  // They start Kubernetes.
  'harness/drill/faults/faults',
  'harness/sandbox/kubernetes/**/*',
  'tests/scheduled',
].map((name) => `${name}.contract.test.ts`)

/**
 * The projects run in this order. CONTRIBUTING.md describes them. Vitest limits the workers of a
 * whole project, so `NAME:alone` has those files of `NAME` that need the host to themselves.
 */
const PROJECTS = [
  { name: 'check', include: ['tests/check.test.ts'], ...WITHOUT_CLUSTERS, maxConcurrency: 2 },
  {
    name: 'unit',
    include: ['{harness,tests}/**/*.test.ts'],
    exclude: [
      '**/*.{contract,tools}.test.ts',
      'tests/{check,load}.test.ts',
      'tests/{e2e,integration}/**',
    ],
    globalSetup: ['tests/support/basic-programs.ts'],
    ...IN_SHARED_WORKERS,
  },
  // These mostly wait for servers, and assert no time.
  { name: 'e2e', include: ['tests/e2e/*.test.ts'], ...WITH_CLUSTERS, maxWorkers: 2 },
  // A load test needs the host to itself, as in `vault-drill run`.
  { name: 'e2e:alone', include: ['tests/load.test.ts'], ...WITH_CLUSTERS },
  {
    name: 'tools',
    include: ['{harness,tests}/**/*.tools.test.ts'],
    globalSetup: ['tests/support/get-tools.ts'],
    ...IN_SHARED_WORKERS,
  },
  {
    name: 'integration',
    include: ['tests/integration/*.test.ts'],
    ...WITH_CLUSTERS,
    maxWorkers: 2,
  },
  { name: 'contract:alone', include: ALONE, ...WITH_CLUSTERS, maxWorkers: 1 },
  {
    name: 'contract',
    include: ['{harness,tests}/**/*.contract.test.ts'],
    exclude: ALONE,
    ...WITH_CLUSTERS,
    maxWorkers: 2,
  },
  { name: 'cases', include: ['tests/driver/*.cases.ts'], ...WITH_CLUSTERS, maxConcurrency: 2 },
]

// A test that fails now and then is a finding: no test is retried.
export default defineConfig({
  plugins: [scenarios({ include: ['{scenarios,trading-platform}/*.scenario.ts'] })],
  test: {
    retry: 0,
    projects: PROJECTS.map((project, i) => ({
      test: { ...project, ...NATIVE, sequence: { groupOrder: i + 1 } },
    })),
  },
})
