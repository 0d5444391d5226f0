#!/usr/bin/env bash
# Runs a command as root under Debian's own kernel, which has the openvswitch module.
#
#   scripts/guest.sh COMMAND…    output and exit code are the command's; 125: the guest failed, 124: it timed out
#   scripts/guest.sh --prepare   only downloads QEMU and the kernel
#   scripts/guest.sh --needed    exits with 0 if this machine's kernel lacks the module
#
# The guest is emulated in software and has no NIC unless it is given a tap device. It sees this machine's files, and
# what it writes is gone when it ends. It inherits the variables CI, DOTNET_*, FABRIC_*, LAB_* and VSTEST_*.
# QEMU and the kernel are unpacked into GUEST_CACHE, not installed. Needs Debian 12 on x86-64.
#
#   GUEST_CACHE=DIR      default: ~/.cache/fabric-guest
#   GUEST_KERNEL=NAME    the kernel's package; default: the one that linux-image-amd64 depends on
#   GUEST_WRITABLE=DIR   a directory of this machine that the command may write to
#   GUEST_TAP=NAME       a tap device that becomes the guest's eth0
#   GUEST_MEMORY=4G  GUEST_SECONDS=3600
# shellcheck disable=SC2317  # step calls the functions that look unreachable
set -euo pipefail
scripts=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=scripts/step.sh
. "$scripts/step.sh"
PATH=$PATH:/usr/sbin:/sbin

fail() { echo "guest.sh: $*" >&2; exit 125; }

case ${1:-} in
  '') fail 'usage: guest.sh COMMAND… | --prepare | --needed' ;;
  --needed) if [ -d /sys/module/openvswitch ] || modprobe -q openvswitch 2>/dev/null; then exit 1; else exit 0; fi ;;
esac
[ "$(uname -m)" = x86_64 ] || fail 'the guest runs the programs of this machine, which must be x86-64'

cache=$(realpath -m "${GUEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/fabric-guest}")
kernel=$cache/${GUEST_KERNEL:-linux-image-amd64}
tools=$cache/tools
libraries=$tools/usr/lib/x86_64-linux-gnu:$tools/lib/x86_64-linux-gnu
mkdir -p "$tools"
work=$(mktemp -d)
qemu=
trap '[ -z "$qemu" ] || { kill "$qemu" && wait "$qemu"; } 2>/dev/null || true; rm -rf "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

# unpack DIR PACKAGE…
unpack() {
  local into=$1 debs deb
  debs=$(mktemp -d -p "$work")
  (cd "$debs" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download "${@:2}") || return
  for deb in "$debs"/*.deb; do dpkg-deb -x "$deb" "$into" || return; done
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
  if [ ! -e "$kernel/lib" ]; then ln -s usr/lib "$kernel/lib"; fi
  depmod -b "$kernel" "$version" || return
  mkdir -p "$first"/{bin,modules}
  cp "$tools/bin/busybox" "$first/bin/" || return
  modules=$(modprobe -d "$kernel" -S "$version" -a --show-depends virtio_pci virtio_console 9pnet_virtio 9p overlay |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }') || return
  for module in $modules; do
    if [[ $module == *.xz ]]; then xz -dc "$module"; else cat "$module"; fi >"$first/modules/$(basename "${module%.xz}")" || return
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

{
  flock 9
  command -v depmod >/dev/null || "$scripts/install-dependencies.sh" nodes || fail 'kmod is missing'
  # The package lists may be missing, or name versions that the mirror no longer has.
  fetch_missing || { step 'updating the package lists' apt-get update -q; fetch_missing; } || fail "can't download QEMU and the kernel"
} 9>"$cache/lock" >&2
if [ "$1" = --prepare ]; then exit 0; fi

# init mounts this machine's files as the root, under a writable layer in memory, and then runs the command.
writable=${GUEST_WRITABLE:+$(realpath "$GUEST_WRITABLE")}
mkdir "$work/boot"
cat >"$work/boot/init" <<END
#!/bin/busybox sh
set -e
/bin/busybox --install -s /bin
for module in \$(cat /modules/order); do insmod /modules/\$module; done
mkdir -p /host /layer /new
mount -t 9p -o ro,trans=virtio,version=9p2000.L,msize=512000,cache=loose host /host
mount -t tmpfs -o size=75% layer /layer
mkdir /layer/upper /layer/work
mount -t overlay -o lowerdir=/host,upperdir=/layer/upper,workdir=/layer/work root /new
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t cgroup2 cgroup2 /new/sys/fs/cgroup
mount -t devtmpfs dev /new/dev
mount -t tmpfs -o mode=755 run /new/run
mkdir -p /new/run/tmp /new/dev/pts /new/dev/shm /new/usr/lib/modules
mount -t devpts pts /new/dev/pts
mount -t tmpfs shm /new/dev/shm
mount -o bind /host${kernel@Q}/lib/modules /new/usr/lib/modules
${writable:+mount -t 9p -o trans=virtio,version=9p2000.L,msize=512000 writable /new${writable@Q}}
cp /command /bin/busybox /new/run/
exec switch_root /new /bin/bash /run/command
END
cat >"$work/boot/command" <<END
# A TMPDIR of its own: a lab would take the files of this machine's running labs for leftovers.
export HOME=/root LC_ALL=C.UTF-8 PATH=${PATH@Q} TMPDIR=/run/tmp
# The emulator must translate code again whenever .NET recompiles or remaps it, which is slow.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TC_CallCounting=0 DOTNET_TieredPGO=0
$(for name in $(compgen -e | grep -E '^(CI$|(DOTNET|FABRIC|LAB|VSTEST)_)'); do echo "export $name=${!name@Q}"; done)
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin; ln -s fd/1 /dev/stdout; ln -s fd/2 /dev/stderr
/run/busybox ip link set lo up
modprobe -a openvswitch tun ${GUEST_TAP:+virtio_net}
# In the first 10 s after boot, Open vSwitch 3.1.0 counts no processors and creates no upcall handler (docs/reference/datapaths.md).
sleep "\$(awk '{ print (\$1 < 10 ? 10 - \$1 : 0) }' /proc/uptime)"
port() { local name; name=\$(grep -lx "\$1" /sys/class/virtio-ports/*/name); name=\${name%/name}; echo "/dev/\${name##*/}"; }
mkfifo /run/out /run/err
cat /run/out >"\$(port out)" & out=\$!
cat /run/err >"\$(port err)" & err=\$!
(cd ${PWD@Q} && exec ${@@Q}) </dev/null >/run/out 2>/run/err
status=\$?
# What the command has left running may hold its output open.
for _ in {1..20}; do if [ -e /proc/\$out ] || [ -e /proc/\$err ]; then sleep 0.1; fi; done
echo \$status >"\$(port status)"
/run/busybox reboot -f
END
chmod +x "$work/boot/init"
{ cat "$kernel/first.cpio"; archive "$work/boot"; } >"$work/initrd"

devices=()
for port in out:/dev/fd/3 err:/dev/fd/4 status:"$work/status"; do
  devices+=(-chardev "file,id=${port%%:*},path=${port#*:}" -device "virtserialport,chardev=${port%%:*},name=${port%%:*}")
done
if [ -n "$writable" ]; then devices+=(-virtfs "local,path=$writable,mount_tag=writable,security_model=none"); fi
if [ -n "${GUEST_TAP:-}" ]; then
  devices+=(-netdev "tap,id=tap,ifname=$GUEST_TAP,script=no,downscript=no" -device 'virtio-net-pci,netdev=tap,romfile=')
fi

echo "booting Linux $(basename "$kernel"/lib/modules/*) in QEMU …" >&2
exec 3> >(cat) && out=$!
exec 4> >(cat >&2) && err=$!
# With -icount the guest's clock advances by one nanosecond for each instruction, and in real time only while the guest
# is idle. So timeouts in the guest mean the same on a slow or busy machine as on a fast one.
LD_LIBRARY_PATH=$libraries QEMU_MODULE_DIR=$tools/usr/lib/x86_64-linux-gnu/qemu timeout "${GUEST_SECONDS:-3600}" \
  "$tools/usr/bin/qemu-system-x86_64" -L "$tools/usr/share/qemu" -L "$tools/usr/share/seabios" \
  -accel tcg -icount shift=0,sleep=on -cpu Westmere -smp 1 -m "${GUEST_MEMORY:-4G}" \
  -nodefaults -nic none -display none -no-reboot -serial "file:$work/console" \
  -kernel "$kernel"/boot/vmlinuz-* -initrd "$work/initrd" \
  -append 'console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests init_on_alloc=0 nokaslr norandmaps tsc=reliable transparent_hugepage=always' \
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
  -device virtio-serial-pci "${devices[@]}" </dev/null &
qemu=$!
exec 3>&- 4>&-
ended=0
wait "$qemu" || ended=$?
qemu=
wait "$out" "$err" || true
if [ "$ended" = 124 ]; then echo 'guest.sh: timed out' >&2; exit 124; fi
if [ ! -s "$work/status" ]; then tail -n 30 "$work/console" >&2; fail 'the guest ended before the command did'; fi
exit "$(cat "$work/status")"
