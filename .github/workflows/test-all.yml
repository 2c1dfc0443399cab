name: all tests
on:
  schedule: [{ cron: '0 2 * * 6' }]
  workflow_call:
  workflow_dispatch:
permissions: { contents: read }
jobs:
  shard:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v4
      # Some tests run as another user, or in a user namespace.
      - run: sudo chmod o+x "$HOME" && sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      # As root, the tests install the programs that they need.
      - run: sudo env "PATH=$PATH" ./drill test --all --shard ${{ matrix.shard }}/8
      - uses: actions/upload-artifact@v4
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
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: results-*
          path: reports/tests
          merge-multiple: true
      - run: sudo chmod o+x "$HOME" && sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo env "PATH=$PATH" ./drill test --all --resume
