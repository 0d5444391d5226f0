# shellcheck shell=bash
# Sourced by guest.sh: Debian's own kernel in QEMU's software emulation. Both are unpacked into the cache, not installed.
# shellcheck disable=SC2154,SC2317  # guest.sh sets the variables, and step calls the functions that look unreachable

# The tools use this release's libraries, and on-debian.sh shares the cache with other releases.
cache=$(realpath -m "${GUEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/fabric-guest}/$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)")
kernel=$cache/${GUEST_KERNEL:-linux-image-amd64}
tools=$cache/tools

# unpack DIR PACKAGE…
unpack() {
  local into=$1 debs deb
  debs=$(mktemp -d -p "$work")
  (cd "$debs" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download "${@:2}") || return
  # Debian 13 has moved everything below /usr.
  mkdir -p "$into"/usr/{bin,lib} && ln -sf -t "$into" usr/bin usr/lib || return
  for deb in "$debs"/*.deb; do dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C "$into" || return; done
}

# Unpacks a package, and those of its dependencies that this machine lacks.
fetch_tool() {
  local package=$1 needs
  mapfile -t needs < <(apt-get -s --no-install-recommends install "$package" | awk '$1 == "Inst" && $2 != p { print $2 }' p="$package")
  unpack "$tools" "$package" "${needs[@]}" && touch "$tools/.has-$package"
}

# Unpacks the kernel, and builds an initramfs with the modules that mount this machine's files.
fetch_kernel() {
  local package version first=$work/first modules module
  package=${GUEST_KERNEL:-$(apt-cache depends linux-image-amd64 | awk '$1 == "Depends:" && !found++ { print $2 }')}
  version=${package#linux-image-}
  rm -rf "$kernel"
  unpack "$kernel" "$package" || return
  depmod -b "$kernel" "$version" || return
  mkdir -p "$first"/{bin,modules}
  cp "$tools/bin/busybox" "$first/bin/" || return
  modules=$(modprobe -d "$kernel" -S "$version" -a --show-depends virtio_pci virtio_console 9pnet_virtio 9p overlay |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }') || return
  for module in $modules; do
    if [[ $module == *.xz ]]; then "$tools/bin/busybox" xzcat "$module"; else cat "$module"; fi >"$first/modules/$(basename "${module%.xz}")" || return
    basename "${module%.xz}" >>"$first/modules/order"
  done
  archive "$first" >"$work/first.cpio" && mv "$work/first.cpio" "$kernel/first.cpio"
}

archive() { (cd "$1" && find . | "$tools/bin/busybox" cpio -o -H newc 2>/dev/null); }

fetch_missing() {
  local package
  for package in qemu-system-x86 busybox-static; do
    if [ ! -e "$tools/.has-$package" ]; then step "downloading $package for the guest" fetch_tool "$package" || return; fi
  done
  if [ ! -e "$kernel/first.cpio" ]; then step "downloading Debian's kernel for the guest" fetch_kernel; fi
}

prepare_guest() {
  mkdir -p "$tools"
  {
    flock 9
    command -v depmod >/dev/null || "$scripts/install-dependencies.sh" nodes || fail 'kmod is missing'
    # The package lists may be missing, or name versions that the mirror no longer has.
    fetch_missing || { step 'updating the package lists' apt-get update -q; fetch_missing; } || fail "can't download QEMU and the kernel"
  } 9>"$cache/lock" >&2
}

add_nic() { ip tuntap add "$1" mode tap; }

# The guest's first script. It mounts this machine's files at /host, and the two directories that the guest may write to.
write_init() {
  local options=trans=virtio,version=9p2000.L,msize=512000
  cat <<END
#!/bin/busybox sh
set -e
/bin/busybox --install -s /bin
for module in \$(cat /modules/order); do insmod /modules/\$module; done
mkdir -p /host /layer /new
mount -t 9p -o ro,$options,cache=loose host /host
$(mount_root /host /layer /new)
mkdir -p /new/usr/lib/modules
mount -o bind /host${kernel@Q}/lib/modules /new/usr/lib/modules
mount -t 9p -o $options exchange /new/run/guest
${writable:+mount -t 9p -o $options writable /new${writable@Q}}
chroot /new /sbin/modprobe -a openvswitch tun ${GUEST_NIC:+virtio_net}
# The emulator must translate code again whenever .NET recompiles it, which is slow.
export DOTNET_TC_CallCounting=0
exec switch_root /new /bin/bash /run/guest/command
END
}

start_guest() {
  local devices=(-virtfs "local,path=$exchange,mount_tag=exchange,security_model=none")
  if [ -n "$writable" ]; then devices+=(-virtfs "local,path=$writable,mount_tag=writable,security_model=none"); fi
  if [ -n "${GUEST_NIC:-}" ]; then
    devices+=(-netdev "tap,id=tap,ifname=$GUEST_NIC,script=no,downscript=no" -device 'virtio-net-pci,netdev=tap,romfile=')
  fi
  mkdir "$work/boot"
  write_init >"$work/boot/init"
  chmod +x "$work/boot/init"
  { cat "$kernel/first.cpio"; archive "$work/boot"; } >"$work/initrd"

  echo "booting Linux $(basename "$kernel"/lib/modules/*) in QEMU …" >&2
  # With -icount the guest's clock advances by one nanosecond for each instruction, and in real time only while the guest
  # is idle. So timeouts in the guest mean the same on a slow or busy machine as on a fast one.
  LD_LIBRARY_PATH=$tools/usr/lib/x86_64-linux-gnu:$tools/lib/x86_64-linux-gnu QEMU_MODULE_DIR=$tools/usr/lib/x86_64-linux-gnu/qemu \
    exec timeout "$timeout" "$tools/usr/bin/qemu-system-x86_64" -L "$tools/usr/share/qemu" -L "$tools/usr/share/seabios" \
    -accel tcg -icount shift=0,sleep=on -cpu Westmere -smp 1 -m "$memory" \
    -nodefaults -nic none -display none -no-reboot -serial "file:$work/console" \
    -kernel "$kernel"/boot/vmlinuz-* -initrd "$work/initrd" \
    -append 'console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests init_on_alloc=0 nokaslr norandmaps tsc=reliable transparent_hugepage=always' \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap "${devices[@]}" </dev/null
}
