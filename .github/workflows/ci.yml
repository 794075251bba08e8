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
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # .ci/run installs Debian's etcd, Patroni and Chromium with apt-get, which takes root.
    container:
      image: node:20-bookworm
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
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      - run: apt-get update
      - run: .ci/run
