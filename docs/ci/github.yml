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
      matrix:
        # Your Vault does not run in Kubernetes? Delete that target. Otherwise, set your Helm values
        # and chart below targets.kubernetes in vault-drill.yaml.
        target: &targets [docker, kubernetes]
        # auto and '' are server.product and server.version. Name the release of your next upgrade.
        server: &servers
          - { product: auto, version: '' }
          - { product: auto, version: previous }
        shard: [1/2, 2/2]
    steps:
      - uses: actions/checkout@v4
      - uses: OWNER/vault-drill@v0.1.0
        continue-on-error: true # the job below has the result of all shards
        with:
          suite: nightly
          target: ${{ matrix.target }}
          product: ${{ matrix.server.product }}
          version: ${{ matrix.server.version }}
          shard: ${{ matrix.shard }}
  # One report for each target and server. It fails unless all of their shards ran.
  report:
    needs: [drill]
    if: always()
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        target: *targets
        server: *servers
    steps:
      - uses: OWNER/vault-drill/docs/ci/report@v0.1.0
        with:
          suite: nightly
          target: ${{ matrix.target }}
          product: ${{ matrix.server.product }}
          version: ${{ matrix.server.version }}
          # notify: ${{ secrets.DRILL_NOTIFY }} # a message to Slack
