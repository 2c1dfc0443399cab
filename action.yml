name: vault-drill
description: Disaster recovery testing for HashiCorp Vault and OpenBao. Injects failures, runs your runbook, and measures RTO and RPO
inputs:
  suite: { description: 'smoke, nightly, weekly, or a suite of your vault-drill.yaml', default: smoke }
  target: { description: 'docker or kubernetes', default: docker }
  product: { description: 'vault, openbao, both or auto', default: auto }
  version: { description: 'the release of Vault or OpenBao, such as 1.21.4; empty for server.version', default: '' }
  shard: { description: 'the shard of this runner, such as 1/2. The action in docs/ci/report merges the shards', default: 1/1 }
  options: { description: 'more options of "run", such as --project vault/', default: '' }
runs:
  using: composite
  steps:
    - name: Name the set of images
      id: set
      shell: bash
      run: echo "name=$(find ${{ github.action_path }}/compose ${{ github.action_path }}/harness/sandbox/images ${{ github.action_path }}/harness/lib/packages -type f | sort | xargs cat | sha256sum | cut -c 1-16)" >> "$GITHUB_OUTPUT"
    - name: Get the images of an earlier run
      id: images
      uses: actions/cache/restore@v4
      with:
        path: images.tar
        key: images-${{ runner.arch }}-${{ steps.set.outputs.name }}-${{ inputs.product }}-${{ inputs.version }}-${{ inputs.suite }}-${{ inputs.target }}-${{ inputs.shard }}
    - name: Load the images
      shell: bash
      run: '[ ! -e images.tar ] || docker load -i images.tar'
    - name: Drill
      id: drill
      shell: bash
      env:
        SUITE: ${{ inputs.suite }}
        TARGET: ${{ inputs.target }}
        PRODUCT: ${{ inputs.product }}
        VERSION: ${{ inputs.version }}
        SHARD: ${{ inputs.shard }}
        OPTIONS: ${{ inputs.options }}
      run: |
        rm -rf parts # a self-hosted runner still has those of last night
        ${{ github.action_path }}/drill run --suite $SUITE --on $TARGET --product $PRODUCT ${VERSION:+--vault-version $VERSION} --shard $SHARD --out parts $OPTIONS || status=$?
        # 0, 1 and 2 are verdicts. After any other status images may be missing, and GitHub never changes a saved set.
        [ ${status:-0} -gt 2 ] || echo has-all-images=yes >> "$GITHUB_OUTPUT"
        exit ${status:-0}
    - name: Check that the whole suite ran
      if: inputs.shard == '1/1'
      shell: bash
      env:
        SUITE: ${{ inputs.suite }}
        TARGET: ${{ inputs.target }}
      run: ${{ github.action_path }}/drill report parts/latest --expect $SUITE$([ $TARGET = docker ] || echo -$TARGET)
    - name: Show the result
      if: always() && inputs.shard == '1/1'
      shell: bash
      run: cat parts/latest/report.md >> "$GITHUB_STEP_SUMMARY"
    - uses: actions/upload-artifact@v4
      if: always()
      with:
        # docs/ci/report finds the shards of one run by the start of this name.
        name: part_${{ inputs.suite }}_${{ inputs.target }}_${{ inputs.product }}_${{ inputs.version }}_${{ github.job }}-${{ strategy.job-index }}
        path: parts/*-${{ inputs.suite }}*
        if-no-files-found: error
    # After a failed drill too: otherwise the next run builds them again.
    - name: Save the images
      if: always() && steps.drill.outputs.has-all-images && steps.images.outputs.cache-hit != 'true'
      shell: bash
      run: docker save -o images.tar $(${{ github.action_path }}/drill images list --names)
    - uses: actions/cache/save@v4
      if: always() && steps.drill.outputs.has-all-images && steps.images.outputs.cache-hit != 'true'
      with:
        path: images.tar
        key: ${{ steps.images.outputs.cache-primary-key }}
