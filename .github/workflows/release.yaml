# Publishes a release for a tag such as v0.1.0. docs/development/conventions.md lists the variables and the secret that it needs.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  build:
    runs-on: ubuntu-24.04
    # The gate's budget is 90 minutes. make release then finds the programs for amd64 compiled, and adds those for arm64.
    timeout-minutes: 240
    # test.yaml explains the options.
    container:
      image: debian:12
      options: --privileged --cgroupns=host --init --volume /tmp
    permissions:
      contents: read
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates curl git libicu72 make zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: scripts/release.sh --check "$REGISTRY"
      - run: make test-release
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results
          path: TestResults
      - run: make release REGISTRY="$REGISTRY"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: out/release

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      # For cosign's keyless signatures.
      id-token: write
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - uses: sigstore/cosign-installer@v3
      - run: sha256sum --check SHA256SUMS
      - name: Log in to the registry
        run: docker login "${REGISTRY%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_PASSWORD"
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - name: Push and sign the images and the chart
        run: |
          version=${GITHUB_REF_NAME#v}
          for image in fabric fabric-ovs fabric-frr; do
            name=$REGISTRY/$image:$version
            for architecture in amd64 arm64; do
              skopeo copy "oci-archive:$image-image-$version-$architecture.tar" "docker://$name-$architecture"
            done
            docker buildx imagetools create --tag "$name" "$name-amd64" "$name-arm64"
            digest=$(skopeo inspect --raw "docker://$name" | sha256sum | cut -d' ' -f1)
            cosign sign --yes --recursive "$REGISTRY/$image@sha256:$digest"
          done
          helm push "fabric-$version.tgz" "oci://$REGISTRY/charts"
          cosign sign-blob --yes --bundle SHA256SUMS.sigstore.json SHA256SUMS
      - name: Create the release
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --notes "CHANGELOG.md says what to know before you upgrade." ./*
        env:
          GH_TOKEN: ${{ github.token }}
