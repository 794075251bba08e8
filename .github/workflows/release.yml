name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        include:
          - { arch: x64, runner: ubuntu-24.04, files: 'quorate-*' }
          - { arch: arm64, runner: ubuntu-24.04-arm, files: 'quorate-*arm64*' }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container:
      image: node:26-bookworm
      # buildah, mmdebstrap and the tarball's checks make namespaces and mounts.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that package.json and the changelog have the tag's version
        run: |
          set -x
          test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
          grep -Fx "## ${GITHUB_REF_NAME#v}" CHANGELOG.md
      # The NATS server gets its TLS from Go.
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - uses: azure/setup-helm@v5
      - run: apt-get update && apt-get install -y buildah iproute2 mmdebstrap patchelf
      - run: npm run release -- --arch ${{ matrix.arch }}
      - run: npm run test:tarball
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: release/${{ matrix.files }}
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      # For the attestation.
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          path: release
          merge-multiple: true
      - run: sha256sum quorate-* > SHA256SUMS
        working-directory: release
      - uses: actions/attest-build-provenance@v4
        with:
          subject-path: release/*
      - name: Publish the files with this version's part of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md > notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md release/*
