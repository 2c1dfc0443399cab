# Copy to .github/workflows/drill-weekly.yml, beside github.yml. It runs what nightly leaves out.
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
      matrix:
        # Your Vault does not run in Kubernetes? Delete that target.
        target: &targets [docker, kubernetes]
        shard: [1/3, 2/3, 3/3]
    steps:
      - uses: actions/checkout@v4
      - uses: OWNER/vault-drill@v0.1.0
        continue-on-error: true # the job below has the result of all shards
        with: { suite: weekly, target: '${{ matrix.target }}', shard: '${{ matrix.shard }}' }
  report:
    needs: [drill]
    if: always()
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        target: *targets
    steps:
      - uses: OWNER/vault-drill/docs/ci/report@v0.1.0
        with:
          suite: weekly # it fails unless all shards ran
          target: ${{ matrix.target }}
