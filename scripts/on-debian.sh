#!/usr/bin/env bash
# on-debian.sh 12|13|testing COMMAND…: runs the command with the programs and libraries of that Debian release, on this machine's kernel.
#
#   scripts/on-debian.sh 13 make demo K8S=1
#
# A machine that runs the release runs the command itself. Otherwise it needs root, and creates a minimal system in ~/.cache/fabric/debian-RELEASE.
# That system keeps the packages that commands install; delete it to get newer ones. It shares the checkout, the .NET SDK, HOME and /tmp with this machine.
set -euo pipefail
scripts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
# shellcheck source=scripts/step.sh
. "$scripts/step.sh"
# shellcheck source=scripts/debian.sh
. "$scripts/debian.sh"
export PATH=$PATH:/usr/sbin:/sbin

fail() { echo "on-debian.sh: $*" >&2; exit 1; }

cache=${XDG_CACHE_HOME:-$HOME/.cache}

# share PATH: the system sees this machine's file or directory at the same path.
share() {
  if [ -d "$1" ]; then mkdir -p "$root$1"; else mkdir -p "$root${1%/*}" && touch "$root$1"; fi
  mount --rbind "$1" "$root$1"
}

# Not chroot: containerd and runc need a root that is a mount.
enter() {
  local here=$PWD path dotnet
  dotnet=$(dirname "$(realpath "$(command -v dotnet)")")
  mount --bind "$root" "$root"
  mount -t tmpfs -o mode=755 run "$root/run"
  for path in /proc /sys /dev /tmp "$HOME" "$cache" "${scripts%/*}" "$dotnet" /etc/{hosts,resolv.conf,ssl/certs/ca-certificates.crt}; do
    if [ -e "$path" ]; then share "$path"; fi
  done
  mkdir "$root/run/old"
  cd "$root"
  pivot_root . run/old
  hash -r
  umount --lazy /run/old
  cd "$here"
  # What PATH has below HOME was built for this machine.
  PATH=/usr/sbin:/usr/bin:$dotnet:$PATH exec "$@"
}

create() {
  local options=()
  rm -rf "$root"
  # The index of testing expires after a week, so a mirror that is a snapshot has an old one. Its signature is still checked, and nothing from here ships.
  if [ "$suite" = testing ]; then options=(--aptopt='Acquire::Check-Valid-Until "false"'); fi
  # The SDK needs ICU, whose package has its version in its name.
  debian_bootstrap "$suite" "$root" "${options[@]}" --variant=minbase --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/doc/*' \
    --include=make,git,ca-certificates --include='?name(^libicu[0-9]+$)' && touch "$root/.complete"
}

case ${1:-} in
  --enter) root=$2; enter "${@:3}" ;;
  12) suite=bookworm ;;
  13) suite=trixie ;;
  testing) suite=testing ;;
  *) fail "the release is '${1:-}', but must be 12, 13 or testing: on-debian.sh RELEASE COMMAND…" ;;
esac
[ $# -gt 1 ] || fail 'the command is missing: on-debian.sh RELEASE COMMAND…'
if grep -qsx "VERSION_CODENAME=$suite" /etc/os-release; then exec "${@:2}"; fi
[ "$(id -u)" = 0 ] || fail "Debian $1 needs root on a machine that runs another release"

root=$cache/fabric/debian-$1
mkdir -p "${root%/*}"
{
  # Checkouts share the cache, and one of them may be creating the system right now.
  flock 9
  if [ ! -e "$root/.complete" ]; then
    "$scripts/install-dependencies.sh" image
    step "creating a Debian $1 system in $root" create
  fi
} 9>"$root.lock" >&2
exec unshare --mount "$scripts/on-debian.sh" --enter "$root" "${@:2}"
