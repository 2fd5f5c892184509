name: audit

on:
  pull_request:
    paths: ["**/package-lock.json", "**/requirements.txt"]
  schedule:
    - cron: "41 5 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    strategy:
      fail-fast: false
      matrix:
        file: [package-lock.json, site/package-lock.json, site/requirements.txt, test/aws/requirements.txt]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: sh scripts/ci/audit.sh "$FILE"
        env:
          FILE: ${{ matrix.file }}
