# make test, Debian's kernel and the shard native for each pull request, and every shard of make test-all at night.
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
  pull-request:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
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
      - run: make test-release SHARD=native
      # With the agent that is built already.
      - run: make test NATIVE=1
      - run: make test NATIVE=1 ONLY=debian-kernel
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results
          path: TestResults

  # Builds the programs, the tests and the cached tools once for all shards, and lists the shards.
  build:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container: *debian
    outputs:
      shards: ${{ steps.list.outputs.shards }}
    steps:
      - *packages
      - *checkout
      - uses: ./.github/actions/setup
      - run: make uml && scripts/test.sh --all --build-only
      # An artifact keeps neither modes nor links.
      - run: tar --create --exclude 'out/.*' --exclude 'out/arm64/.*' -I 'zstd --long -T0' --file built.tar.zst out {bench,tests}/*/bin
        shell: bash
      - uses: actions/upload-artifact@v4
        with:
          name: built
          path: built.tar.zst
          compression-level: 0
          retention-days: 1
      - id: list
        run: echo "shards=$(scripts/test.sh --status --output json | jq --compact-output '[.shards[].shard]')" >>"$GITHUB_OUTPUT"

  shard:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: *debian
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.build.outputs.shards) }}
    steps:
      - *packages
      - *checkout
      - uses: ./.github/actions/setup
      - uses: actions/download-artifact@v4
        with:
          name: built
          path: /tmp
      # The test runner is built again if it is older than the checkout.
      - run: tar --extract --touch --zstd --file /tmp/built.tar.zst
      - run: scripts/test.sh --all --no-build "$SHARD"
        env:
          SHARD: ${{ matrix.shard }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.shard }}
          path: TestResults
