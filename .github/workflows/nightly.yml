# `make test`, and each test of `make test-full` and `make test-all` on a runner of its own.
name: nightly

on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      tests: ${{ steps.list.outputs.tests }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - id: list
        run: sh scripts/ci/list-tests.sh

  test:
    needs: list
    name: ${{ matrix.test || 'make test' }}
    strategy:
      fail-fast: false
      matrix:
        target: [test-all]
        test: ${{ fromJSON(needs.list.outputs.tests) }}
        include:
          - { target: test, test: "" }
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # Local machines need a Debian host, and their overlays cannot be on the container's own.
    container:
      image: node:26-trixie-slim
      options: --privileged --init --cgroupns=host
      volumes:
        - /tmp
        - /var/cache/quorate
        - /var/lib/quorate
        - /lib/modules:/lib/modules:ro
    defaults:
      run:
        shell: bash
    env:
      NO_COLOR: "1"
      ONLY: ${{ matrix.test }}
      TARGET: ${{ matrix.target }}
    steps:
      - name: Install what the README asks for
        run: apt-get update -q && apt-get install -y -q ca-certificates git make libatomic1
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build an earlier commit.
          fetch-depth: 0
          persist-credentials: false
      - run: sh scripts/ci/run-suite.sh "$TARGET"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs-${{ strategy.job-index }}
          path: coverage/logs
          if-no-files-found: ignore
