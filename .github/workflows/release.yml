name: Release

on:
  workflow_dispatch:
    inputs:
      publish:
        description: Publish after the checks
        type: boolean
        default: false

permissions:
  contents: write

jobs:
  release:
    runs-on: ubuntu-latest
    # The servers come from Debian's packages, and some tests make network namespaces.
    container:
      image: rust:1-bookworm
      options: --privileged --shm-size=4g
    timeout-minutes: 360
    environment: release
    steps:
      - uses: actions/checkout@v4
        with:
          # The checks build earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      # Only the downloads, whose checksums cargo verifies. A release compiles everything itself.
      - uses: Swatinem/rust-cache@v2
        with:
          cache-targets: false
          cache-bin: false
      - uses: taiki-e/install-action@cargo-audit
      - run: cargo xtask ci setup
      - run: cargo xtask release ${{ inputs.publish && '--publish' || '' }}
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
          GH_TOKEN: ${{ github.token }}
          TWINE_PASSWORD: ${{ secrets.PYPI_TOKEN }}
