name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: make require-proof
      - name: Install the programs that unit tests need
        run: sudo sh scripts/setup-host.sh check
      - run: make check
      - run: sh scripts/ci/build-release.sh
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: dist/release
          overwrite: true

  start:
    needs: build
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, platform: linux-amd64 }
          - { runner: ubuntu-24.04-arm, platform: linux-arm64 }
          - { runner: macos-15-intel, platform: darwin-amd64 }
          - { runner: macos-15, platform: darwin-arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: dist/release
      - name: Unpack and run
        env:
          PLATFORM: ${{ matrix.platform }}
        run: sh scripts/ci/start-archive.sh "$PLATFORM"

  publish:
    needs: start
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: dist/release
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: dist/release/SHA256SUMS
      # The package's settings on npm name this workflow as a trusted publisher, so npm needs no token.
      - name: Publish on GitHub and npm
        env:
          GH_TOKEN: ${{ github.token }}
        run: sh scripts/ci/publish.sh
