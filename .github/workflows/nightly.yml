# Runs the checks of Raft that are too long for .ci/run. docs/how-it-is-tested.md describes them.
name: Nightly

on:
  schedule:
    - cron: '47 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  model-check:
    name: model check
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm run model-check
      - if: ${{ !cancelled() }}
        run: npm run model-check -- --planted
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: counterexamples
          path: test-artefacts/counterexamples
          if-no-files-found: ignore
