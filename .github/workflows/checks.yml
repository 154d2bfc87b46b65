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
      - uses: ./.github/actions/cache
      - run: cargo run -p ha-recipes --example election
      - run: cargo quick-test
      - run: cargo run --example election

  # The cheap checks. No stage starts before they have passed.
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/cache
      - run: cargo xtask ci fmt tidy tree
      - id: list
        run: |
          groups=$(cargo xtask ci --groups ${{ env.TIER }} --skip fmt --skip tidy --skip tree --skip api --skip semver)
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
      - uses: ./.github/actions/cache
        with:
          key: ${{ matrix.group }}
      - run: cargo xtask ci setup
      - run: cargo xtask ci ${{ env.TIER }} ${{ matrix.group }}

  compatibility:
    needs: plan
    runs-on: ubuntu-latest
    # The tools in xtask/src/api.rs read the JSON that this rustdoc writes.
    container: rust:1.95-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # `semver` compares with the newest release in the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/cache
      # This is saved first, before the step above deletes all but dependencies from `target`.
      - uses: actions/cache@v4
        with:
          path: target/tools/cargo
          key: api-tools-${{ hashFiles('xtask/src/api.rs') }}
      - run: cargo xtask ci api semver

  # One result for the protection of a branch. A skipped job would count as passed.
  checks:
    needs: [readme, stages, compatibility]
    if: always()
    runs-on: ubuntu-latest
    steps:
      - run: test "$RESULTS" = "success success success"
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
      - uses: ./.github/actions/cache
      - run: brew install etcd redis
      - run: python -m pip install ./ha-python --requirement ha-python/tests/requirements.txt
      # The suite of tooz also needs its old release, which `cargo xtask` installs on Linux.
      - run: python -m pytest --ignore tests/test_tooz_suite.py
        working-directory: ha-python
