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
  npm:
    strategy:
      fail-fast: false
      matrix:
        directory: [".", site]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      # quorate bundles its packages, so all of them are devDependencies.
      - run: npm audit --include=dev
        working-directory: ${{ matrix.directory }}

  python:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: pipx run pip-audit --require-hashes --disable-pip --requirement site/requirements.txt
      - run: pipx run pip-audit --require-hashes --disable-pip --requirement test/aws/requirements.txt
