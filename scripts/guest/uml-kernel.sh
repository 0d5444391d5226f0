#!/usr/bin/env bash
# uml-kernel.sh [--cached]: prints the path of the User-Mode Linux kernel, and builds it first if the cache has none.
#
# The source is Debian's package linux-source, from the mirror that this machine uses. Debian's own build, user-mode-linux, lacks
# conntrack zones, WireGuard and NAT in nftables. With --cached nothing is built, and the exit code is 1 if there is no kernel.
#
#   UML_TREE=DIR   keeps the source and the object files there, so that a change to uml.config builds quickly
# shellcheck disable=SC2317  # step calls the functions that look unreachable
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
# shellcheck source=scripts/step.sh
. "$here/../step.sh"
# shellcheck source=scripts/debian.sh
. "$here/../debian.sh"

# The seccomp mode needs Linux 6.16. Once the suite no longer has this series, its newest one is built.
suite=trixie-backports series=7.2
# Each is a file below arch/um, a pattern, and a line to add after the one that matches.
patches=(
  # The kubelet refuses to start unless /proc/cpuinfo has a clock rate.
  kernel/um_arch.c '"model name' 'seq_printf(m, "cpu MHz\\t\\t: 1000.000\\n");'
  # One processor gets no signals from others. Blocking them costs two system calls for each lock.
  os-Linux/smp.c 'sigaddset(&sigset, IPI_SIGNAL)' 'if (uml_ncpus == 1) return;'
)
# For the progress display only.
expected_objects=1170

fail() { echo "uml-kernel.sh: $*" >&2; exit 1; }

cache=${XDG_CACHE_HOME:-$HOME/.cache}/fabric
variant=$({ echo "$series ${patches[*]}"; grep -E '^(# )?CONFIG_' "$here/uml.config" | sort; } | sha256sum | cut -c1-12)

cached() { compgen -G "$cache/uml-*-$variant/linux" | sort -V | tail -n 1; }

case ${1:-} in
  --cached) cached; exit ;;
  '') if cached; then exit; fi ;;
  *) fail 'usage: uml-kernel.sh [--cached]' ;;
esac
[ "$(uname -m)" = x86_64 ] || fail 'User-Mode Linux needs an x86-64 machine'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP
tree=${UML_TREE:-$work/linux}

# Uses package lists of its own, so that the machine's sources stay as they are.
download_source() {
  local packages package options=(-o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=/dev/null
    -o "Dir::State::Lists=$work/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)")
  [ -n "$(debian_mirror Debian)" ] || apt-get update -q || true
  [ -n "$(debian_mirror Debian)" ] || { echo "This machine's package sources name no Debian mirror."; return 1; }
  mkdir -p "$work/lists/partial" "$tree"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror Debian) $suite main" >"$work/sources.list"
  apt-get "${options[@]}" -q --error-on=any update || return
  packages=$(apt-cache "${options[@]}" pkgnames linux-source- | sort -V)
  package=$(grep -xF "linux-source-$series" <<<"$packages" || tail -n 1 <<<"$packages")
  (cd "$work" && apt-get "${options[@]}" -q download "$package") || return
  dpkg-deb --fsys-tarfile "$work"/linux-source-*.deb | tar -xO "./usr/src/$package.tar.xz" | xz -dc -T0 |
    tar -x -C "$tree" --strip-components=1 --exclude '*/drivers/gpu/drm/amd/include'
}

kbuild() { make -C "$tree" ARCH=um KBUILD_BUILD_USER=fabric KBUILD_BUILD_HOST=fabric "$@"; }

configure() {
  local ignored i file
  for ((i = 0; i < ${#patches[@]}; i += 3)); do
    file=$tree/arch/um/${patches[i]}
    [ -e "$file.orig" ] || cp "$file" "$file.orig"
    sed "/${patches[i + 1]}/a ${patches[i + 2]}" "$file.orig" >"$file"
    if cmp -s "$file" "$file.orig"; then echo "$file has no line that matches ${patches[i + 1]}"; return 1; fi
  done
  kbuild KCONFIG_ALLCONFIG="$here/uml.config" allnoconfig || return
  # Kconfig silently drops an option that was renamed or lacks a dependency.
  ignored=$(grep '^CONFIG_' "$here/uml.config" | grep -vxFf "$tree/.config") || return 0
  printf 'These options of uml.config had no effect:\n%s\n' "$ignored"
  return 1
}

compile() {
  local began=$SECONDS
  kbuild -j"$(nproc)" linux 2>&1 | tee "$work/log" | {
    objects=0 shown=0
    while read -r tool _; do
      if [ "$tool" = CC ]; then objects=$((objects + 1)); fi
      percent=$((objects * 100 / expected_objects))
      if ((percent >= shown + 5 && percent < 100)); then
        shown=$percent
        echo "compiling the kernel … $percent % ($((SECONDS - began)) s)"
      fi
    done
  } || { tail -n 40 "$work/log"; return 1; }
  echo "compiling the kernel … done ($((SECONDS - began)) s)"
}

mkdir -p "$cache"
{
  # Checkouts share the cache, and one of them may be building right now.
  flock 9
  if ! cached >/dev/null; then
    echo 'User-Mode Linux is built once, which takes about ten minutes on two cores.'
    "$here/../install-dependencies.sh" uml
    [ -e "$tree/Makefile" ] || step "downloading Debian's kernel source" download_source
    step 'configuring the kernel' configure
    compile
    folder=$cache/uml-$(kbuild -s kernelversion)-$variant
    install -D -m 755 "$tree/linux" "$folder/linux.new"
    mv "$folder/linux.new" "$folder/linux"
  fi
} 9>"$cache/uml.lock" >&2
cached
