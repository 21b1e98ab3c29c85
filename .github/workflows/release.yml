name: Release

# Only the push of a tag publishes. A manual start is a rehearsal, in which each job runs even if another has failed.
on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The checks take hours, so a wrong tag must fail before them.
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
      - name: Check that the tag, package.json and the changelog have the same version
        run: .github/release-notes.sh

  checks:
    needs: version
    if: ${{ !cancelled() && (github.event_name != 'push' || needs.version.result == 'success') }}
    uses: ./.github/workflows/ci.yml
    with:
      groups: '["quick", "core", "clients", "packages", "slow"]'

  # Each executable is built and started on its own platform, on the build of Node that Node's makers publish.
  executables:
    needs: version
    if: ${{ !cancelled() && (github.event_name != 'push' || needs.version.result == 'success') }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15-intel, macos-15, windows-2025, windows-11-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - id: node
        run: sed -n "s/^const NODE_VERSION = '\(.*\)'/version=\1/p" scripts/executable/targets.js >>"$GITHUB_OUTPUT"
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ steps.node.outputs.version }}
          package-manager-cache: false
      - run: npm run executable -- --jar
      # The codecs are native code, which an executable can fail to load although it starts.
      - name: Start three nodes, and write and read a record in each codec
        run: |
          executable=$(find dist/release -type f ! -name '*.jar')
          # The cluster prints a line when it is ready, and stops when `sleep` ends.
          sleep 60 | "$executable" --owned --brokers 3 --topic orders:3 >ready.json &
          for _ in {1..30}; do test -s ready.json || sleep 1; done
          for codec in none gzip snappy lz4 zstd; do
            echo "$codec" | "$executable" produce orders --codec "$codec"
          done
          "$executable" consume orders --from-beginning --count 5 | tee records.txt
          test "$(wc -l <records.txt)" -eq 5
          wait $!
      - uses: actions/upload-artifact@v7
        with:
          name: executable-${{ matrix.os }}
          path: dist/release

  publish:
    needs: [checks, executables]
    if: >-
      !cancelled() &&
      (github.event_name != 'push' || (needs.checks.result == 'success' && needs.executables.result == 'success'))
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: ${{ github.event_name == 'push' && 'release' || '' }}
    permissions:
      # The branch `release`, the tag for Go, and the release on GitHub.
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - run: .github/release-notes.sh >"$RUNNER_TEMP/notes.md"
      - run: npm run release
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - run: mvn -B -f java package && cp java/target/odradek-junit-*.jar dist/release
      - uses: actions/download-artifact@v8
        with:
          pattern: executable-*
          merge-multiple: true
          path: dist/release
      - run: sha256sum -- * >SHA256SUMS
        working-directory: dist/release
      - uses: actions/upload-artifact@v7
        if: github.event_name != 'push'
        with:
          name: release
          path: dist/release
      - run: .github/publish.sh "$RUNNER_TEMP/notes.md"
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}

  # Each registry has a job of its own, so that a refusal stops no other upload. npm and PyPI trust this workflow, so it
  # needs no stored token.
  npm:
    needs: publish
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern '*.tgz' --dir dist/release
        env:
          GH_TOKEN: ${{ github.token }}
      - run: .github/publish-npm.sh

  pypi:
    needs: publish
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern '*.whl' --dir dist/pypi
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: dist/pypi
          skip-existing: true

  image:
    needs: publish
    if: ${{ !cancelled() && (github.event_name != 'push' || needs.publish.result == 'success') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      # The build for both platforms below reuses these layers.
      - uses: docker/build-push-action@v7
        with:
          context: .
          platforms: linux/arm64
          load: true
          tags: odradek:arm64
      - name: Start the image for arm64 under QEMU, and write and read a record in each codec
        run: |
          docker run --detach --name broker --platform linux/arm64 odradek:arm64 start --topic orders:1
          trap 'docker logs broker; docker rm --force broker' EXIT
          timeout 300 sh -c 'until docker exec broker /opt/odradek/docker/healthcheck; do sleep 2; done'
          for codec in none gzip snappy lz4 zstd; do
            echo "$codec" | docker exec --interactive broker odradek produce orders --codec "$codec"
          done
          docker exec broker odradek consume orders --from-beginning --exit | tee "$RUNNER_TEMP/records.txt"
          test "$(wc -l <"$RUNNER_TEMP/records.txt")" -eq 5
      - uses: docker/login-action@v4
        if: github.event_name == 'push'
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      # A release that is no prerelease also gets `latest`, and the tag that docs/docker.md names for Testcontainers.
      - id: names
        uses: docker/metadata-action@v6
        with:
          images: ghcr.io/${{ github.repository }}
          tags: |
            type=semver,pattern={{version}}
            type=raw,value=8.4.0,enable=${{ !contains(github.ref_name, '-') }}
      - uses: docker/build-push-action@v7
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: ${{ github.event_name == 'push' }}
          tags: ${{ steps.names.outputs.tags }}
          labels: ${{ steps.names.outputs.labels }}

  summary:
    needs: [version, checks, executables, publish, npm, pypi, image]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      actions: read
    steps:
      - name: List each job with its platform, and the steps that have failed
        run: |
          gh run view "$GITHUB_RUN_ID" --repo "$GITHUB_REPOSITORY" --json jobs --jq '
            "| Job | Result | Failed steps |", "|---|---|---|",
            (.jobs[] | select(.status == "completed")
              | "| \(.name) | \(.conclusion) | \([.steps[]? | select(.conclusion == "failure") | .name] | join("; ")) |")
          ' >>"$GITHUB_STEP_SUMMARY"
        env:
          GH_TOKEN: ${{ github.token }}
