name: release
on:
  push: { tags: ['v*'] }
permissions: { contents: read }
jobs:
  test:
    uses: ./.github/workflows/test-all.yml
  # The site's generator is not pinned, so it runs without the right to publish.
  site:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: sh scripts/build-site && tar -czf docs.tar.gz site
      - uses: actions/upload-artifact@v6
        with: { name: site, path: docs.tar.gz }
  publish:
    needs: [test, site]
    runs-on: ubuntu-24.04
    permissions: { contents: write, packages: write, id-token: write, attestations: write }
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v7
        with: { name: site, path: '${{ runner.temp }}' }
      - uses: actions/setup-node@v6
        with: { node-version: 24 }
      - name: Pack
        run: |
          test "v$(jq -r .version package.json)" = "$GITHUB_REF_NAME"
          npm ci --ignore-scripts
          # npm accepts provenance only from the repository that the package names.
          npm pkg set "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm pack
      - name: Build and push the image
        id: image
        env: { TOKEN: '${{ github.token }}' }
        run: |
          name=ghcr.io/${GITHUB_REPOSITORY,,}
          tag=$name:${GITHUB_REF_NAME#v}
          docker build -f compose/vault-drill/Dockerfile -t "$tag" .
          docker run --rm "$tag" --version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          docker push "$tag"
          digest=$(docker inspect --format '{{ index .RepoDigests 0 }}' "$tag")
          printf 'name=%s\ndigest=%s\n' "$name" "${digest#*@}" >> "$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      - name: Create the release
        env: { GH_TOKEN: '${{ github.token }}' }
        run: gh release create "$GITHUB_REF_NAME" --notes-file CHANGELOG.md vault-drill-*.tgz "$RUNNER_TEMP/docs.tar.gz"
      # From January 2027, an npm token can only stage a version. A maintainer then approves it.
      - name: Stage the package
        env: { NODE_AUTH_TOKEN: '${{ secrets.NPM_TOKEN }}' }
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NODE_AUTH_TOKEN"
          npm stage publish --provenance --access public ./vault-drill-*.tgz
