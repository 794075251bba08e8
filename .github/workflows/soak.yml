# Runs the soak for an hour each night, on seeds that it draws. docs/how-it-is-tested.md describes it.
name: Soak

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # The rolling upgrade builds the last release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-go@v7
        with:
          go-version-file: deploy/nats-package/go.mod
          cache-dependency-path: deploy/nats-package/go.sum
      # The set-up would take the system's NATS server, whose routes have bugs.
      - name: Build the NATS server that a release ships
        run: |
          mkdir -p .cache
          node --input-type=module --eval "import { buildNatsServer } from './deploy/nats-package/build.mjs';
            buildNatsServer(process.cwd() + '/.cache/nats-server');"
      - run: node scripts/setup.mjs
      # Only root can mount the small disks that fill up. The checkout belongs to the runner's user.
      - run: sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: sudo env "PATH=$PATH" npm run soak -- --minutes 60 ${SEED:+--seed "$SEED"}
        env:
          SEED: ${{ inputs.seed }}
      - if: failure()
        run: sudo chown -R "$USER" test-artefacts
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: soak
          path: test-artefacts
