# Copy to .github/workflows/drill.yml. OWNER is the account with your copy of vault-drill.
# The checkout provides your vault-drill.yaml.
name: nightly drill
on:
  schedule: [{ cron: '0 3 * * *' }]
  workflow_dispatch:
jobs:
  drill:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix: { shard: [1/2, 2/2] }
    steps:
      - uses: actions/checkout@v4
      - uses: OWNER/vault-drill@v0.1.0
        continue-on-error: true # the job below has the result of all shards
        with: { suite: nightly, shard: '${{ matrix.shard }}' }
  # Your Vault does not run in Kubernetes? Delete this job, and its name below (twice).
  # Set your Helm values and chart below targets.kubernetes in vault-drill.yaml.
  kubernetes:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: OWNER/vault-drill@v0.1.0
        with: { suite: nightly, product: vault, target: kubernetes }
  report:
    needs: [drill, kubernetes]
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: OWNER/vault-drill/docs/ci/report@v0.1.0
        with:
          suites: nightly nightly-kubernetes # it fails unless all shards of these ran
          # notify: ${{ secrets.DRILL_NOTIFY }} # a message to Slack
