name: Cache
description: Restores the compiled dependencies, by the compiler and `Cargo.lock`
inputs:
  key:
    description: Separates the jobs of a matrix, which build different crates
    default: ""
runs:
  using: composite
  steps:
    - uses: Swatinem/rust-cache@v2
      with:
        key: ${{ inputs.key }}
        # Only merges write, so that pull requests and the full check do not evict their entries.
        save-if: ${{ github.event_name == 'push' }}
