name: Checks

on:
  pull_request:
  push:
    branches: [main]
  # These two run the full check.
  schedule:
    - cron: "17 3 * * 6"
  workflow_dispatch:

permissions:
  contents: read

env:
  CARGO_INCREMENTAL: "0"
  HA_TEST_REQUIRE: "1"
  TIER: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}

jobs:
  # The README's commands, with nothing but Rust and a C compiler.
  readme:
    runs-on: ubuntu-latest
    container: rust:1-slim-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: cargo quick-test
      - run: cargo run --example election

  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: |
          groups=$(cargo xtask ci --groups ${{ env.TIER }})
          echo "groups=$groups" >>"$GITHUB_OUTPUT"

  stages:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.plan.outputs.groups) }}
    runs-on: ubuntu-latest
    # The servers come from Debian's packages, and some tests make network namespaces.
    container:
      image: rust:1-bookworm
      options: --privileged --shm-size=4g
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The checks build earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: cargo xtask ci setup
      - run: cargo xtask ci ${{ env.TIER }} ${{ matrix.group }}

  # One result for the protection of a branch. A skipped job would count as passed.
  checks:
    needs: [readme, stages]
    if: always()
    runs-on: ubuntu-latest
    steps:
      - run: test "$RESULTS" = "success success"
        env:
          RESULTS: ${{ join(needs.*.result, ' ') }}

  macos:
    runs-on: macos-latest
    timeout-minutes: 90
    env:
      # The tests on ZooKeeper and PostgreSQL start Debian's builds, so they are skipped here.
      HA_TEST_REQUIRE: "0"
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: brew install etcd redis
      - run: python -m pip install ./ha-python --requirement ha-python/tests/requirements.txt
      # The suite of tooz also needs its old release, which `cargo xtask` installs on Linux.
      - run: python -m pytest --ignore tests/test_tooz_suite.py
        working-directory: ha-python
