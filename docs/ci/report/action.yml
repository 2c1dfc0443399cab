name: vault-drill report
description: Merges the shards of all runners into one report, and exits with the overall result
inputs:
  suites: { description: 'the suites that must have run, separated by spaces', default: nightly }
  notify: { description: 'the address of a webhook, such as that of a Slack channel', default: '' }
runs:
  using: composite
  steps:
    # What the last 30 nights have shown, without their records.
    - uses: actions/cache/restore@v4
      with:
        path: |
          reports/*/run.json
          reports/*/*/verdict.json
        key: results-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: results-
    - name: Remove the shards of an earlier night
      shell: bash
      run: rm -rf parts
    - uses: actions/download-artifact@v4
      with: { path: parts, pattern: part-* }
    - name: Remove an earlier attempt of this night
      shell: bash
      run: rm -rf reports/night-${{ github.run_id }}
    - name: Merge the shards, and exit with the overall result
      shell: bash
      env: { DRILL_NOTIFY: '${{ inputs.notify }}', SUITES: '${{ inputs.suites }}' }
      run: ${{ github.action_path }}/../../../drill report parts/part-*/* --out reports/night-${{ github.run_id }} --expect $SUITES ${DRILL_NOTIFY:+--notify}
    - name: Show the result
      if: always()
      shell: bash
      run: cat reports/night-${{ github.run_id }}/report.md >> "$GITHUB_STEP_SUMMARY"
    - uses: actions/upload-artifact@v4
      if: always()
      with:
        name: report
        path: reports/night-${{ github.run_id }}
        retention-days: 30
    - name: Remove older nights
      if: always()
      shell: bash
      run: rm -rf parts $(ls -d reports/* | head -n -30)
    - uses: actions/cache/save@v4
      if: always()
      with:
        path: |
          reports/*/run.json
          reports/*/*/verdict.json
        key: results-${{ github.run_id }}-${{ github.run_attempt }}
