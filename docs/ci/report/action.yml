name: vault-drill report
description: Merges the shards of one suite, target, product and version into a report, and exits with their result
inputs:
  suite: { description: 'as the shards had it', default: smoke }
  target: { description: 'as the shards had it', default: docker }
  product: { description: 'as the shards had it', default: auto }
  version: { description: 'as the shards had it', default: '' }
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
        key: results_${{ inputs.suite }}_${{ inputs.target }}_${{ inputs.product }}_${{ inputs.version }}_${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: results_${{ inputs.suite }}_${{ inputs.target }}_${{ inputs.product }}_${{ inputs.version }}_
    - name: Remove the shards of an earlier night
      shell: bash
      run: rm -rf parts
    - uses: actions/download-artifact@v4
      with:
        path: parts
        pattern: part_${{ inputs.suite }}_${{ inputs.target }}_${{ inputs.product }}_${{ inputs.version }}_*
    - name: Remove an earlier attempt of this night
      shell: bash
      run: rm -rf reports/night-${{ github.run_id }}
    - name: Merge the shards, and exit with the overall result
      shell: bash
      env: { DRILL_NOTIFY: '${{ inputs.notify }}', SUITE: '${{ inputs.suite }}', TARGET: '${{ inputs.target }}' }
      run: ${{ github.action_path }}/../../../drill report parts/*/* --out reports/night-${{ github.run_id }} --expect $SUITE$([ $TARGET = docker ] || echo -$TARGET) ${DRILL_NOTIFY:+--notify}
    - name: Show the result
      if: always()
      shell: bash
      run: cat reports/night-${{ github.run_id }}/report.md >> "$GITHUB_STEP_SUMMARY"
    - uses: actions/upload-artifact@v4
      if: always()
      with:
        name: report_${{ inputs.suite }}_${{ inputs.target }}_${{ inputs.product }}_${{ inputs.version }}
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
        key: results_${{ inputs.suite }}_${{ inputs.target }}_${{ inputs.product }}_${{ inputs.version }}_${{ github.run_id }}-${{ github.run_attempt }}
