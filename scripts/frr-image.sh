#!/usr/bin/env bash
# Builds out/fabric-frr-image.tar, an OCI image of this machine's FRR and packaging/fabric-frr, and its SBOM out/fabric-frr-image.spdx.json.
# "scripts/frr-image.sh arm64" takes Debian's FRR for that architecture, and writes into out/arm64.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/oci.sh

need_packages frr libpam-modules busybox-static

new_image fabric-frr
printf 'frr:x:100:101::/:/sbin/nologin\n' >>"$root/etc/passwd"
printf 'frr:x:101:\nfrrvty:x:102:frr\n' >>"$root/etc/group"
mkdir -p "$root"/{etc/frr,etc/pam.d,var/run,var/tmp}
# vtysh looks for the daemons' sockets there.
ln -s /run/fabric/frr "$root/var/run/frr"
touch "$root/etc/frr/vtysh.conf"
# Debian's vtysh asks PAM. The mode of the sockets' directory already decides who may use it.
permit=/lib/$triplet/security/pam_permit.so
printf '%s required %s\n' auth "$permit" account "$permit" >"$root/etc/pam.d/frr"
take /usr/lib/frr/{zebra,bgpd,bfdd} /usr/bin/vtysh /bin/busybox "$permit"
mapfile -t libraries < <(libraries_of "$machine"/usr/lib/frr/{zebra,bgpd,bfdd} "$machine/usr/bin/vtysh")
take "${libraries[@]}"
for applet in $(busybox --list); do ln -s /bin/busybox "$root/usr/bin/$applet"; done
ln -s busybox "$root/bin/sh"
install -m 755 packaging/fabric-frr "$root/usr/bin/"

{
  printf 'fabric fabric-frr %s\n' "$version"
  debian_packages
} | write_sbom

write_image "${FRR_IMAGE:-fabric-frr:dev}" 'FRR, the BGP speaker of Fabric, a Kubernetes network fabric' \
  '"Env":["PATH=/usr/bin"],"Entrypoint":["/usr/bin/fabric-frr"]'
