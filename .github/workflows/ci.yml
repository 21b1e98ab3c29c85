name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      groups:
        type: string
        required: true
  workflow_dispatch:
    inputs:
      groups:
        description: The groups of .ci/run, as a JSON list
        type: string
        default: '["quick", "core", "clients", "packages"]'
  schedule:
    - cron: '17 3 * * *'

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(inputs.groups || github.event_name == 'schedule' && '["slow", "seeds"]' || '["quick", "core", "clients", "packages"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.group == 'slow' && 210 || 60 }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        if: matrix.group != 'quick'
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        if: matrix.group != 'quick'
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-go@v6
        if: matrix.group == 'clients' || matrix.group == 'packages' || matrix.group == 'slow'
        with:
          go-version-file: compat/clients/go/go.mod
          cache: false
      # Installs other versions of Node, Bun, Deno and servers.
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.group != 'quick'
      # Root may mount file systems and create network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run ${{ matrix.group }}

  test:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: ['26.0', latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
      - run: npm test
      # These long tests depend on the operating system: paths, file locks, sendfile, loopback addresses, sockets, native codecs.
      - name: Run the long tests that depend on the operating system
        if: ${{ !cancelled() }}
        run: >-
          node scripts/test.js test/base/system/lock.long.test.ts test/node/sendfile.long.test.ts
          test/node/loopback.long.test.ts test/entry/library/start-cluster.long.test.ts test/entry/cli/dump.long.test.ts
          test/entry/library/leftovers.long.test.ts test/tiered/local-files.long.test.ts
          test/protocol/compression/scratch.long.test.ts test/entry/cli/compose/command.long.test.ts
          test/entry/cli/compose/yaml-file.long.test.ts test/entry/cli/produce/produce.long.test.ts
          test/base/system/object-stores/s3-store.long.test.ts test/http/body.long.test.ts
          test/node/tls-certificates.long.test.ts test/security/tls/stores.long.test.ts
