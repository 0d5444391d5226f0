name: setup
description: Installs what the project's own scripts don't, the .NET SDK and micromamba, and restores the cached tools.
runs:
  using: composite
  steps:
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: actions/setup-dotnet@v4
      with:
        global-json-file: global.json
    - uses: mamba-org/setup-micromamba@v2
    # Not the shards' results: each night runs all of them.
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/fabric/agents
          ~/.cache/fabric/uml-*
        key: tools-${{ hashFiles('scripts/guest/uml*', 'scripts/released-agent.sh') }}-${{ github.job }}
        restore-keys: tools-${{ hashFiles('scripts/guest/uml*', 'scripts/released-agent.sh') }}-
