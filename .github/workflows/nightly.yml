# Runs the checks that are too long for each change. docs/how-it-is-tested.md describes them.
name: Nightly

on:
  schedule:
    - cron: '47 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full-size:
    name: ${{ matrix.part }} at full size
    strategy:
      fail-fast: false
      matrix:
        part: [all, oldest, install]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # ci.yml explains the container and the steps.
    container:
      image: node:26-bookworm
      # The tests with several hosts need namespaces.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-go@v7
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      # For the examples in Python. The builds of actions/setup-python need a newer glibc than Debian 12 has.
      - uses: astral-sh/setup-uv@v10.4.2
        if: matrix.part == 'all' || matrix.part == 'oldest'
        with:
          python-version: '3.15'
          activate-environment: true
          venv-path: /tmp/python
          enable-cache: false
        env:
          # Adds pip.
          UV_VENV_SEED: 1
      - run: TEST_SIZE=full .ci/run ${{ matrix.part }}

  disk-faults:
    name: disk faults, ${{ matrix.sweep }}, with ${{ matrix.package }}
    strategy:
      fail-fast: false
      matrix:
        sweep: [calls, damage, power]
        package: [rocksdb, rocksdb-js]
    # Not in a container, which would have no loop devices.
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: node scripts/setup.mjs
      - run: sudo apt-get update && sudo apt-get install -y xfsprogs btrfs-progs
      # Each run takes a new seed. A row that fails is printed with the command that repeats it.
      - run: sudo env "PATH=$PATH" QUORATE_ROCKSDB_PACKAGE=${{ matrix.package }} node dist/test/process/disk/main.js ${{ matrix.sweep }}

  model-check:
    name: model check
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm run model-check
      - if: ${{ !cancelled() }}
        run: npm run model-check -- --planted
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: counterexamples
          path: test-artefacts/counterexamples
          if-no-files-found: ignore

  mutate:
    name: mutate the Raft chart
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm run mutate

  simulate:
    name: simulate at level ${{ matrix.level }}
    strategy:
      fail-fast: false
      matrix:
        level: [raft, cluster, programs, members, order]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Each run takes the next million seeds. A seed that fails is printed with the command that repeats it.
      - run: npm run simulate -- --level ${{ matrix.level }} --minutes 20 --from $((GITHUB_RUN_NUMBER * 1000000))
