name: all tests
on:
  schedule: [{ cron: '0 2 * * 6' }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with: { node-version: 24, package-manager-cache: false }
      - name: Audit the bundled packages
        run: npm audit --omit=dev
  shard:
    runs-on: ubuntu-24.04
    # All tests take an estimated 11 h on two cores, so the average shard takes 80 min.
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      # Some tests run as another user, or in a user namespace.
      - run: sudo chmod o+x "$HOME" && sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      # As root, the tests install the programs that they need.
      - run: sudo env "PATH=$PATH" ./drill test --all --shard ${{ matrix.shard }}/8
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6
        if: always()
        with:
          name: results-${{ matrix.shard }}
          path: reports/tests
  # This job runs what a shard has not finished, and prints one table. It repeats no failed test.
  summary:
    needs: [shard]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          pattern: results-*
          path: reports/tests
          merge-multiple: true
      - run: sudo chmod o+x "$HOME" && sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo env "PATH=$PATH" ./drill test --all --resume
