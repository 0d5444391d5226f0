#!/usr/bin/env bash
# release.sh [--check] REGISTRY: builds the files of a release in out/release, with SHA256SUMS. It publishes nothing.
#
# The chart and the manifests name the images REGISTRY/fabric, fabric-ovs and fabric-frr, with the version as their tag.
# It refuses a tree whose shards of make test-release are not all green, unless UNTESTED=1.
# With --check it only checks the registry, the checkout and the tag.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

fail() { echo "release: $*" >&2; exit 1; }

only_check=false
if [ "${1:-}" = --check ]; then only_check=true; shift; fi
registry=${1:-}
registry=${registry%/}
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
release=out/release

[[ $registry =~ ^[a-z0-9][a-z0-9._:/-]*$ ]] || fail "REGISTRY is '$registry', but must be like registry.example/team: make release REGISTRY=…"
[ -z "$(git status --porcelain)" ] || fail "the checkout has changes, but the programs would name its commit: commit or stash them"
for tag in $(git tag --points-at HEAD --list 'v*'); do
  [ "$tag" = "v$version" ] || fail "the tag is $tag, but Directory.Build.props has the version $version"
done
if $only_check; then exit 0; fi
if [ "${UNTESTED:-}" = 1 ]; then
  echo 'release: the results of the tests are not checked (UNTESTED=1)' >&2
elif ! scripts/test.sh --status --release; then
  fail 'the release gate is not green for this tree: run make test-release, or release it all the same with UNTESTED=1'
fi
helm=$(CI=true scripts/install-helm.sh)/helm

# A release has today's security updates.
rm -rf "$release" out/.debian out/arm64/.debian
mkdir -p "$release"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

for architecture in amd64 arm64; do
  make --no-print-directory image package ARCH="$architecture" IMAGE="$registry/fabric:$version" \
    OVS_IMAGE="$registry/fabric-ovs:$version" FRR_IMAGE="$registry/fabric-frr:$version"
  built=out
  [ "$architecture" = amd64 ] || built=out/$architecture
  for image in fabric fabric-ovs fabric-frr; do
    # Moved, because tests take the images in out/ for those with the default names.
    mv "$built/$image-image.tar" "$release/$image-image-$version-$architecture.tar"
    cp "$built/$image-image.spdx.json" "$release/$image-image-$version-$architecture.spdx.json"
  done
  package=$built/fabric-node_$version-1_$architecture.deb
  cp "$package" "$release/"
  # For workstations: the command, the web UI and their runtime, without the agent and its service.
  dpkg-deb --extract "$package" "$work/$architecture"
  folder=fabric-$version-linux-$architecture
  mv "$work/$architecture/usr/lib/fabric" "$work/$folder"
  rm "$work/$folder"/fabric-{node,cni,frr}
  ln -s fabric "$work/$folder/kubectl-fabric"
  tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -C "$work" -cf - "$folder" | gzip -n >"$release/$folder.tar.gz"
done

cp -r charts/fabric "$work/"
sed -i -E "s|^( +repository: )(fabric(-[a-z]+)?)$|\1$registry/\2|; s|^( +tag: )dev$|\1\"$version\"|" "$work/fabric/values.yaml"
"$helm" package "$work/fabric" --version "$version" --app-version "$version" --destination "$release" >/dev/null
for manifest in k8s/*.yaml; do
  sed -E "s|image: (fabric(-ovs)?):dev$|image: $registry/\1:$version|" "$manifest" >"$release/${manifest##*/}"
done

(cd "$release" && sha256sum -- * >"$work/SHA256SUMS")
mv "$work/SHA256SUMS" "$release/"
echo "$release has version $version of commit $(git rev-parse --short=12 HEAD):"
(cd "$release" && du -h -- *)
