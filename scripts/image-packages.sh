#!/usr/bin/env bash
# image-packages.sh ARCHITECTURE DIR: unpacks the packages of Debian 13 that images are made of into DIR, and prints its path. It needs no root.
#
# DIR/files has a line "PACKAGE VERSION ./PATH" for each file. DIR is reused for a day, so that images get Debian's security updates.
# shellcheck disable=SC2317  # step calls the functions that look unreachable
set -euo pipefail
scripts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
# shellcheck source=scripts/step.sh
. "$scripts/step.sh"
# shellcheck source=scripts/debian.sh
. "$scripts/debian.sh"

packages=busybox-static,ca-certificates,dash,frr,iproute2,kmod,libip4tc2,libip6tc2,libnftables1,libpam-modules,libssl3t64,libstdc++6
packages+=,nftables,openvswitch-switch,zlib1g

if [ "${1:-}" = --list ]; then
  for package in "$2"/var/cache/apt/archives/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -t | sed "s|^|$(dpkg-deb --show "$package" | sed 's/\(:[a-z0-9]*\)\?\t/ /') |"
  done >"$2/files.new"
  exit
fi
architecture=$1 root=$(realpath -m "$2")

unpack() {
  local mode=chrootless link name
  if [ "$(id -u)" = 0 ]; then mode=root; fi
  rm -rf "$root"
  mkdir -p "${root%/*}"
  debian_bootstrap trixie "$root" --variant=extract --mode=$mode --architectures="$architecture" --include="$packages" --skip=check/qemu,output/dev \
    --extract-hook="$(printf %q "$scripts/image-packages.sh") --list \"\$1\"" || return
  rm -rf "${root:?}/dev"
  for name in bin lib lib64 sbin; do
    if [ ! -e "$root/$name" ]; then ln -sfn "usr/$name" "$root/$name"; fi
  done
  # Absolute links would lead to this machine's files.
  find "$root" -type l -lname '/*' | while read -r link; do ln -sfnr "$root$(readlink "$link")" "$link"; done
  mv "$root/files.new" "$root/files"
}

if [ -z "$(find "$root/files" -mtime -1 -newer "${BASH_SOURCE[0]}" 2>/dev/null)" ]; then
  "$scripts/install-dependencies.sh" image
  step "unpacking Debian 13's packages for $architecture" unpack
fi >&2
echo "$root"
