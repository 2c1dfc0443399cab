# Copy to .github/workflows/drill-weekly.yml, beside github.yml. Together they run every scenario
# that docs/coverage.md names as a test.
name: weekly drill
on:
  schedule: [{ cron: '0 6 * * 6' }]
  workflow_dispatch:
jobs:
  drill:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix: { shard: [1/3, 2/3, 3/3] }
    steps:
      - uses: OWNER/vault-drill@v0.1.0
        continue-on-error: true # the job below has the result of all parts
        with: { suite: weekly, shard: '${{ matrix.shard }}' }
  monitoring:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: OWNER/vault-drill@v0.1.0
        with: { suite: monitoring }
  report:
    needs: [drill, monitoring]
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: OWNER/vault-drill/docs/ci/report@v0.1.0
        with:
          suites: weekly monitoring # it fails unless all shards of these ran
