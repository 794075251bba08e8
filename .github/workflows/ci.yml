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
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [test, lint, docs, all, install]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # .ci/run installs Debian's etcd, Patroni and Chromium with apt-get, which takes root.
    container:
      image: node:26-bookworm
      # Without an init process, the processes that tests kill would stay as zombies.
      options: --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The installation tests clone this checkout.
          fetch-depth: 0
          persist-credentials: false
      # The checkout belongs to the runner's user, not to root.
      - run: git config --global --add safe.directory '*'
      # Debian's Go is too old for the NATS server. This also keeps Go's build cache between runs.
      - uses: actions/setup-go@v7
        if: matrix.part == 'all' || matrix.part == 'install'
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      # For the examples in Python. The builds of actions/setup-python need a newer glibc than Debian 12 has.
      - uses: astral-sh/setup-uv@v10.4.2
        if: matrix.part == 'all'
        with:
          python-version: '3.15'
          activate-environment: true
          venv-path: /tmp/python
          enable-cache: false
        env:
          # Adds pip.
          UV_VENV_SEED: 1
      - run: .ci/run ${{ matrix.part }}

  macos:
    name: test on macOS
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests build a released version from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The set-up builds the NATS server with it.
      - uses: actions/setup-go@v7
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      # A Mac's terminal has this limit on open files.
      - run: ulimit -Sn 256 && npm test && npm run test:quick
