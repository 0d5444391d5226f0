#!/usr/bin/env bash
# Builds out/fabric-ovs-image.tar, an OCI image of Debian's Open vSwitch for the manifests that run it in pods, with what their
# scripts use: a shell, ip, nft and modprobe. Beside it: out/fabric-ovs-image.spdx.json, what it is made of. "scripts/ovs-image.sh arm64" does
# the same in out/arm64.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/oci.sh

new_image fabric-ovs
programs=()
# Not the shell of busybox: that prefers its own ip and modprobe to those in PATH.
for program in dash ovsdb-server ovsdb-tool ovs-vswitchd ovs-vsctl ovs-ofctl ovs-dpctl ovs-appctl ip nft modprobe; do
  file=$(PATH=$machine/usr/bin:$machine/usr/sbin:$machine/usr/lib/openvswitch-switch command -v "$program") ||
    { echo "image: Debian's packages have no $program (scripts/image-packages.sh)" >&2; exit 1; }
  programs+=("$(readlink -f "$file")")
  install -m 755 "$file" "$root/usr/bin/$program"
done
ln -s dash "$root/usr/bin/sh"
take_busybox
mapfile -t libraries < <(libraries_of "${programs[@]}")
take /usr/share/openvswitch/vswitch.ovsschema "${libraries[@]}"
taken+=("${programs[@]#"$machine"}")

{
  printf 'fabric fabric-ovs %s\n' "$version"
  debian_packages
} | write_sbom

write_image "${OVS_IMAGE:-fabric-ovs:dev}" 'Open vSwitch for the nodes of Fabric, a Kubernetes network fabric' \
  '"Env":["PATH=/usr/bin"],"Cmd":["sh"]'
