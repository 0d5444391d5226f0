# make test and the shard native for each pull request, and every shard of make test-all at night.
name: test

on:
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  PACKAGES: bzip2 ca-certificates curl git jq libicu72 make zstd

jobs:
  quick:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests make namespaces, and run containers whose files can't lie on the container's own overlayfs.
    container: &debian
      image: debian:12
      options: --privileged --cgroupns=host --init --volume /tmp
    steps:
      - &packages
        run: apt-get update && xargs apt-get install --yes --no-install-recommends <<<"$PACKAGES"
        shell: bash
      - &checkout
        uses: actions/checkout@v4
        with:
          # The upgrade tests build earlier commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make test
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: quick
          path: TestResults

  native:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: *debian
    steps:
      - *packages
      - *checkout
      - uses: ./.github/actions/setup
      - run: make test-all SHARD=native
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: native
          path: TestResults

  # Builds the cached tools once for all shards, and lists the shards.
  prepare:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: *debian
    outputs:
      shards: ${{ steps.list.outputs.shards }}
    steps:
      - *packages
      - *checkout
      - uses: ./.github/actions/setup
      - run: make uml && scripts/earlier-agents.sh
      - id: list
        run: echo "shards=$(scripts/test.sh --status --output json | jq --compact-output '[.shards[].shard]')" >>"$GITHUB_OUTPUT"

  shard:
    needs: prepare
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: *debian
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.prepare.outputs.shards) }}
    steps:
      - *packages
      - *checkout
      - uses: ./.github/actions/setup
      - run: make test-all SHARD="$SHARD"
        env:
          SHARD: ${{ matrix.shard }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.shard }}
          path: TestResults
