name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: ${{ matrix.part }} on Node ${{ matrix.node }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { part: test, node: 20 }
          - { part: test, node: 26 }
          - { part: lint, node: 20 }
          - { part: docs, node: 20 }
          - { part: rest, node: 20 }
          - { part: rest, node: 26 }
          - { part: install, node: 20 }
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # .ci/run installs Debian's etcd, Patroni and Chromium with apt-get, which takes root.
    container:
      image: node:${{ matrix.node }}-bookworm
      # Without an init process, the processes that tests kill would stay as zombies.
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The installation tests clone this checkout.
          fetch-depth: 0
          persist-credentials: false
      # The checkout belongs to the runner's user, not to root.
      - run: git config --global --add safe.directory '*'
      # Debian's Go is too old for the NATS server. This also keeps Go's build cache between runs.
      - uses: actions/setup-go@v5
        if: matrix.part == 'rest' || matrix.part == 'install'
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      - run: .ci/run ${{ matrix.part }}

  macos:
    name: test on macOS
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          # Some tests build a released version from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      # The set-up builds the NATS server with it.
      - uses: actions/setup-go@v5
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      # A Mac's terminal has this limit on open files.
      - run: ulimit -Sn 256 && npm test && npm run test:quick
