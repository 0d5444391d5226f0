#!/usr/bin/env bash
# Builds out/fabric-frr-image.tar, an OCI image of Debian's FRR and packaging/fabric-frr, and its SBOM out/fabric-frr-image.spdx.json.
# "scripts/frr-image.sh arm64" does the same in out/arm64.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/oci.sh

new_image fabric-frr
printf 'frr:x:100:101::/:/sbin/nologin\n' >>"$root/etc/passwd"
printf 'frr:x:101:\nfrrvty:x:102:frr\n' >>"$root/etc/group"
mkdir -p "$root"/{etc/frr,etc/pam.d,var/tmp}
# vtysh and mgmtd's clients look for the sockets there.
ln -s /run/fabric/frr "$root/run/frr"
# The root file system is read-only.
ln -s /var/tmp "$root/var/lib/frr"
touch "$root/etc/frr/vtysh.conf"
# Debian's vtysh asks PAM. The mode of the sockets' directory already decides who may use it.
permit=/lib/$triplet/security/pam_permit.so
printf '%s required %s\n' auth "$permit" account "$permit" >"$root/etc/pam.d/frr"
programs=(/usr/lib/frr/{mgmtd,zebra,bgpd,bfdd} /usr/bin/vtysh)
mapfile -t libraries < <(libraries_of "${programs[@]/#/$machine}" "$machine$permit")
take "${programs[@]}" "$permit" "${libraries[@]}"
take_busybox
install -m 755 packaging/fabric-frr "$root/usr/bin/"

{
  printf 'fabric fabric-frr %s\n' "$version"
  debian_packages
} | write_sbom

write_image "${FRR_IMAGE:-fabric-frr:dev}" 'FRR, the BGP speaker of Fabric, a Kubernetes network fabric' \
  '"Env":["PATH=/usr/bin"],"Entrypoint":["/usr/bin/fabric-frr"]'
