name: Set up
description: The tools that `cargo xtask` does not fetch by itself, in a Debian container
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/setup-node@v4
      with:
        node-version: 20
    - uses: actions/setup-python@v5
      with:
        python-version: "3.11"
    - shell: bash
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
