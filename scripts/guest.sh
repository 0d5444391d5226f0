#!/usr/bin/env bash
# Runs a command as root under a kernel that has Open vSwitch's datapath and WireGuard.
#
#   scripts/guest.sh COMMAND…    output and exit code are the command's; 125: the guest failed, 124: it timed out
#   scripts/guest.sh --prepare   only downloads or builds the guest's kernel
#   scripts/guest.sh --needed    exits with 0 if this machine's kernel lacks the datapath
#   scripts/guest.sh --add-nic   only creates the device GUEST_NIC; ip link delete removes it
#
# The guest has no NIC without GUEST_NIC. It sees this machine's files, and what it writes is gone when it
# ends. It inherits the variables CI, KUBEBUILDER_ASSETS, DOTNET_*, FABRIC_*, LAB_*, TEST_* and VSTEST_*, and has its kind in LAB_GUEST.
# Needs Debian on x86-64.
#
#   GUEST=uml            User-Mode Linux, whose kernel is built at the first use. The default once that is done
#   GUEST=debian         Debian's own kernel in QEMU, which is ready in a minute, but several times slower
#   GUEST_WRITABLE=DIR   a directory of this machine that the command may write to
#   GUEST_NIC=NAME       this machine's end of a link to the guest's eth0
#   GUEST_MEMORY=4G  GUEST_SECONDS=3600
#   for uml:     GUEST_CPUS=1
#   for debian:  GUEST_CACHE=~/.cache/fabric-guest; GUEST_KERNEL=NAME is a package instead of linux-image-amd64
# shellcheck disable=SC2317  # the sourced file calls the functions that look unreachable
set -euo pipefail
scripts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
# shellcheck source=scripts/step.sh
. "$scripts/step.sh"
PATH=$PATH:/usr/sbin:/sbin

fail() { echo "guest.sh: $*" >&2; exit 125; }

case ${1:-} in
  '') fail 'usage: guest.sh COMMAND… | --prepare | --needed | --add-nic' ;;
  # Asking for the netlink family loads the module, and also finds a datapath that is built in.
  --needed) if [ -d /sys/module/openvswitch ] || genl ctrl get name ovs_datapath &>/dev/null; then exit 1; else exit 0; fi ;;
esac
[ "$(uname -m)" = x86_64 ] || fail 'the guest runs the programs of this machine, which must be x86-64'

if [ -z "${GUEST:-}" ]; then
  if "$scripts/guest/uml-kernel.sh" --cached >/dev/null; then GUEST=uml; else GUEST=debian; fi
fi
case $GUEST in
  uml)
    # shellcheck source=scripts/guest/uml.sh
    . "$scripts/guest/uml.sh" ;;
  debian)
    # shellcheck source=scripts/guest/qemu.sh
    . "$scripts/guest/qemu.sh" ;;
  *) fail "GUEST is '$GUEST', but must be uml or debian" ;;
esac
if [ "$1" = --add-nic ]; then add_nic "${GUEST_NIC:?}"; exit; fi

work=$(mktemp -d)
guest=
trap '[ -z "$guest" ] || { kill "$guest" && wait; } 2>/dev/null || true; rm -rf "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

prepare_guest
if [ "$1" = --prepare ]; then exit 0; fi

memory=${GUEST_MEMORY:-4G} timeout=${GUEST_SECONDS:-3600} writable=${GUEST_WRITABLE:+$(realpath "$GUEST_WRITABLE")}
# The guest has it at /run/guest: the command, and then its output and exit code.
exchange=$work/exchange
mkdir "$exchange"
touch "$exchange"/{out,err} "$work/console"

# mount_root HOST LAYER NEW: prints the commands that make NEW a root: the files of HOST, under a writable layer in memory.
mount_root() {
  cat <<END
mount -t tmpfs -o size=75% layer $2
mkdir $2/upper $2/work
mount -t overlay -o lowerdir=$1,upperdir=$2/upper,workdir=$2/work root $3
mount -t proc proc $3/proc
mount -t sysfs sys $3/sys
mount -t cgroup2 cgroup2 $3/sys/fs/cgroup
mount -t devtmpfs dev $3/dev
mount -t tmpfs -o mode=755 run $3/run
mkdir -p $3/run/guest $3/run/tmp $3/dev/pts $3/dev/shm
mount -t devpts pts $3/dev/pts
mount -t tmpfs shm $3/dev/shm
END
}

cat >"$exchange/command" <<END
# A TMPDIR of its own: a lab would take the files of this machine's running labs for leftovers.
export HOME=${HOME@Q} LC_ALL=C.UTF-8 PATH=${PATH@Q} TMPDIR=/run/tmp
# Each change of a mapping is expensive in a guest.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0
$(for name in $(compgen -e | grep -E '^((CI|KUBEBUILDER_ASSETS|XDG_CACHE_HOME)$|(DOTNET|FABRIC|LAB|TEST|VSTEST)_)'); do echo "export $name=${!name@Q}"; done)
export LAB_GUEST=$GUEST
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin; ln -s fd/1 /dev/stdout; ln -s fd/2 /dev/stderr
# As systemd does.
mount --make-rshared /
ip link set lo up
echo guest >/proc/sys/kernel/hostname
# In the first 10 s after boot, Open vSwitch 3.1.0 counts no processors and creates no upcall handler (docs/reference/datapaths.md).
sleep "\$(awk '{ print (\$1 < 10 ? 10 - \$1 : 0) }' /proc/uptime)"
(cd ${PWD@Q} && exec ${@@Q}) </dev/null >>/run/guest/out 2>>/run/guest/err
echo \$? >/run/guest/status
# The kernel panics when this process ends, and that ends the guest.
END

start_guest &
guest=$!
tail --pid="$guest" --sleep-interval=0.1 --follow --lines=+1 "$exchange/out" &
tail --pid="$guest" --sleep-interval=0.1 --follow --lines=+1 "$exchange/err" >&2 &
ended=0
wait "$guest" 2>/dev/null || ended=$?
guest=
wait
if [ -s "$exchange/status" ]; then exit "$(cat "$exchange/status")"; fi
if [ "$ended" = 124 ]; then echo 'guest.sh: timed out' >&2; exit 124; fi
grep -v '^ \[<.*>\] ? ' "$work/console" | tail -n 30 >&2
fail 'the guest ended before the command did'
