# The only test against upstream's real servers. Everything else uses a replica, or builds from source.
name: upstream

on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  cluster:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    # Local machines need a Debian host, and their overlays cannot be on the container's own.
    container:
      image: node:26-trixie-slim
      options: --privileged --init --cgroupns=host
      volumes:
        - /var/cache/quorate
        - /var/lib/quorate
        - /lib/modules:/lib/modules:ro
    defaults:
      run:
        shell: bash
    env:
      NO_COLOR: "1"
    steps:
      - name: Install what the README asks for
        run: apt-get update -q && apt-get install -y -q ca-certificates git make libatomic1
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: make setup
      - name: Start the demo from official downloads
        run: sh scripts/ci/upstream.sh up demo ./quorate
      - name: Run a drill
        run: sh scripts/ci/upstream.sh drill demo ./quorate
      - name: Back up, rehearse and restore, with no server to download from
        run: sh scripts/ci/upstream.sh restore demo ./quorate
      - name: Show the cluster after a failure
        if: failure()
        run: sh scripts/ci/upstream.sh show demo ./quorate
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: reports-${{ matrix.runner }}
          path: |
            up.json
            drill.html
          if-no-files-found: ignore

  # The runner is the SSH host: Ubuntu's own kernel, AppArmor and packages.
  ubuntu:
    strategy:
      fail-fast: false
      matrix:
        release: ["22.04", "24.04", "26.04"]
    runs-on: ubuntu-${{ matrix.release }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: make setup
      - run: sh scripts/ci/ssh-host.sh ./quorate cilium

  lock:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: make lock
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: lock
          path: src/artifacts/lock.json

  # Fails while a pinned component has a newer patch release, and lists them.
  newer:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: make newer
