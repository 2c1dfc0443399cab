name: vault-drill
on:
  # Each night, and on the first day of a quarter for the report of the last one.
  schedule: [{ cron: '0 3 * * 1-6' }, { cron: '0 3 * * 0' }, { cron: '0 7 1 1,4,7,10 *' }]
  workflow_dispatch:
permissions: { contents: read }
env:
  PACKAGE: ./vault-drill-1.0.0.tgz
  SIGNER: CI <ci@example.com>
jobs:
  drill:
    if: ${{ github.event.schedule != '0 7 1 1,4,7,10 *' }}
    # Limit this environment to the default branch, so that no other branch can read its key.
    environment: vault-drill-signing
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with: { node-version: 24 }
      - name: Pack the checkout
        run: npm ci --ignore-scripts && npm pack
      - name: Install vault-drill
        run: |
          npm install --global --ignore-scripts --prefix "$RUNNER_TEMP/tools" "$PACKAGE"
          echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
      - uses: actions/cache/restore@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        id: cached
        with:
          path: |
            ${{ runner.temp }}/images.tar
            ~/.local/state/vault-drill/tools
          key: vault-drill-images-${{ github.job }}-${{ strategy.job-index }}-
          restore-keys: vault-drill-images-${{ github.job }}-${{ strategy.job-index }}-
      - name: Load the images of earlier nights
        if: ${{ steps.cached.outputs.cache-matched-key }}
        run: docker load --input "$RUNNER_TEMP/images.tar"
      # With the earlier results, a red night names what has changed since the last pass.
      - uses: actions/cache/restore@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        with:
          path: |
            reports/2*/run.json
            reports/2*/*/*.json
          key: vault-drill-results-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: vault-drill-results-${{ github.job }}-${{ strategy.job-index }}-
      - name: Run the drills
        # On Sundays, the night includes further drills that the audit report needs.
        run: vault-drill run --suite nightly ${{ github.event.schedule == '0 3 * * 0' && 'load-slo:sustained region:failback' || '' }} --on docker --project ./
      # With or without a key, this step refuses a run that contains a secret. Such a run does not leave the runner.
      - name: Sign the run, whatever its result
        id: sign
        if: ${{ !cancelled() }}
        env:
          DRILL_SIGNING_KEY: ${{ secrets.DRILL_SIGNING_KEY }}
        run: |
          key=$(mktemp) && trap 'rm "$key"' EXIT
          echo "$DRILL_SIGNING_KEY" > "$key"
          [ -n "$DRILL_SIGNING_KEY" ] || echo '::warning::The run is not signed, because the secret DRILL_SIGNING_KEY is not set.'
          vault-drill evidence sign reports/latest ${DRILL_SIGNING_KEY:+--key "$key"} --operator "$SIGNER"
          cat reports/latest/report.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6
        if: ${{ !cancelled() && steps.sign.outcome == 'success' }}
        with:
          name: evidence-${{ github.job }}-${{ github.run_id }}-${{ github.run_attempt }}
          path: reports/latest/
          retention-days: 400 # an audit period of a year; the repository's limit also applies
      - uses: actions/cache/save@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        if: ${{ !cancelled() && steps.sign.outcome == 'success' }}
        with:
          path: |
            reports/2*/run.json
            reports/2*/*/*.json
          key: vault-drill-results-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
      # The name of an image changes with its contents.
      - name: Export the images if they have changed
        id: export
        if: ${{ !cancelled() }}
        env:
          PREFIX: vault-drill-images-${{ github.job }}-${{ strategy.job-index }}-
          CACHED: ${{ steps.cached.outputs.cache-matched-key }}
        run: |
          # Pull requests can read the cache, and your own image may be private, or its tag may move.
          if compgen -e DRILL_IMAGE_; then exit 0; fi
          names=$(vault-drill images list --names)
          key=$PREFIX$(sha256sum <<< "$names" | cut -c 1-16)
          if [ -n "$names" ] && [ "$key" != "$CACHED" ]; then
            xargs docker save --output "$RUNNER_TEMP/images.tar" <<< "$names"
            echo "key=$key" >> "$GITHUB_OUTPUT"
          fi
      - uses: actions/cache/save@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        if: ${{ !cancelled() && steps.export.outputs.key }}
        with:
          path: |
            ${{ runner.temp }}/images.tar
            ~/.local/state/vault-drill/tools
          key: ${{ steps.export.outputs.key }}
  # The audit report needs drills on this target too.
  drill-kubernetes:
    if: ${{ github.event.schedule == '0 3 * * 0' }}
    # Limit this environment to the default branch, so that no other branch can read its key.
    environment: vault-drill-signing
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with: { node-version: 24 }
      - name: Pack the checkout
        run: npm ci --ignore-scripts && npm pack
      - name: Install vault-drill
        run: |
          npm install --global --ignore-scripts --prefix "$RUNNER_TEMP/tools" "$PACKAGE"
          echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
      - uses: actions/cache/restore@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        id: cached
        with:
          path: |
            ${{ runner.temp }}/images.tar
            ~/.local/state/vault-drill/tools
          key: vault-drill-images-${{ github.job }}-${{ strategy.job-index }}-
          restore-keys: vault-drill-images-${{ github.job }}-${{ strategy.job-index }}-
      - name: Load the images of earlier nights
        if: ${{ steps.cached.outputs.cache-matched-key }}
        run: docker load --input "$RUNNER_TEMP/images.tar"
      # With the earlier results, a red night names what has changed since the last pass.
      - uses: actions/cache/restore@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        with:
          path: |
            reports/2*/run.json
            reports/2*/*/*.json
          key: vault-drill-results-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: vault-drill-results-${{ github.job }}-${{ strategy.job-index }}-
      - name: Run the drills
        run: vault-drill run quorum-loss:machines-return --on kubernetes --project ./
      # With or without a key, this step refuses a run that contains a secret. Such a run does not leave the runner.
      - name: Sign the run, whatever its result
        id: sign
        if: ${{ !cancelled() }}
        env:
          DRILL_SIGNING_KEY: ${{ secrets.DRILL_SIGNING_KEY }}
        run: |
          key=$(mktemp) && trap 'rm "$key"' EXIT
          echo "$DRILL_SIGNING_KEY" > "$key"
          [ -n "$DRILL_SIGNING_KEY" ] || echo '::warning::The run is not signed, because the secret DRILL_SIGNING_KEY is not set.'
          vault-drill evidence sign reports/latest ${DRILL_SIGNING_KEY:+--key "$key"} --operator "$SIGNER"
          cat reports/latest/report.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6
        if: ${{ !cancelled() && steps.sign.outcome == 'success' }}
        with:
          name: evidence-${{ github.job }}-${{ github.run_id }}-${{ github.run_attempt }}
          path: reports/latest/
          retention-days: 400 # an audit period of a year; the repository's limit also applies
      - uses: actions/cache/save@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        if: ${{ !cancelled() && steps.sign.outcome == 'success' }}
        with:
          path: |
            reports/2*/run.json
            reports/2*/*/*.json
          key: vault-drill-results-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
      # The name of an image changes with its contents.
      - name: Export the images if they have changed
        id: export
        if: ${{ !cancelled() }}
        env:
          PREFIX: vault-drill-images-${{ github.job }}-${{ strategy.job-index }}-
          CACHED: ${{ steps.cached.outputs.cache-matched-key }}
        run: |
          # Pull requests can read the cache, and your own image may be private, or its tag may move.
          if compgen -e DRILL_IMAGE_; then exit 0; fi
          names=$(vault-drill images list --names)
          key=$PREFIX$(sha256sum <<< "$names" | cut -c 1-16)
          if [ -n "$names" ] && [ "$key" != "$CACHED" ]; then
            xargs docker save --output "$RUNNER_TEMP/images.tar" <<< "$names"
            echo "key=$key" >> "$GITHUB_OUTPUT"
          fi
      - uses: actions/cache/save@9255dc7a253b0ccc959486e2bca901246202afeb # v5.0.1
        if: ${{ !cancelled() && steps.export.outputs.key }}
        with:
          path: |
            ${{ runner.temp }}/images.tar
            ~/.local/state/vault-drill/tools
          key: ${{ steps.export.outputs.key }}
  report:
    if: ${{ github.event.schedule == '0 7 1 1,4,7,10 *' }}
    permissions: { contents: read, actions: read }
    # Limit this environment to the default branch, so that no other branch can read its key.
    environment: vault-drill-signing
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with: { node-version: 24 }
      - name: Pack the checkout
        run: npm ci --ignore-scripts && npm pack
      - name: Install vault-drill
        run: |
          npm install --global --ignore-scripts --prefix "$RUNNER_TEMP/tools" "$PACKAGE"
          echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
      - name: Check for the signing key
        id: key
        env:
          DRILL_SIGNING_KEY: ${{ secrets.DRILL_SIGNING_KEY }}
        run: |
          [ -n "$DRILL_SIGNING_KEY" ] || echo '::warning::The audit report is skipped, because the secret DRILL_SIGNING_KEY is not set.'
          echo "exists=${DRILL_SIGNING_KEY:+true}" >> "$GITHUB_OUTPUT"
      - name: Collect the runs of the last two quarters
        if: ${{ steps.key.outputs.exists }}
        env:
          GH_TOKEN: ${{ github.token }}
        run: vault-drill evidence collect "github:$GITHUB_REPOSITORY" --since "$(date -d "$(date +%Y-%m-01) -6 months" +%F)"
      # If a scheduled snapshot test runs elsewhere, copy its signed runs into reports/ here.
      - name: Write the audit report
        if: ${{ steps.key.outputs.exists }}
        env:
          DRILL_SIGNING_KEY: ${{ secrets.DRILL_SIGNING_KEY }}
        run: |
          key=$(mktemp) && trap 'rm "$key"' EXIT
          echo "$DRILL_SIGNING_KEY" > "$key"
          vault-drill evidence report --project ./ --since "$(date -d "$(date +%Y-%m-01) -3 months" +%F)" --until "$(date -d "$(date +%Y-%m-01) -1 day" +%F)" --signers ./allowed_signers --archive reports/audit.tar.gz --key "$key" --operator "$SIGNER"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6
        if: ${{ !cancelled() && steps.key.outputs.exists }}
        with:
          name: audit-${{ github.run_id }}-${{ github.run_attempt }}
          path: reports/audit.tar.gz
          retention-days: 400
