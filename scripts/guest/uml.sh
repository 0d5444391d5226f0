# shellcheck shell=bash
# Sourced by guest.sh: User-Mode Linux. The guest's programs run natively and its clock is real, but system calls and page faults are slow.
# shellcheck disable=SC2154  # guest.sh sets the variables

prepare_guest() {
  [ "$(id -u)" = 0 ] || fail 'User-Mode Linux needs root here; GUEST=debian does not'
  # Each page of a guest's process may be a mapping of its own. At the limit, which is 256 MiB by default, that process hangs.
  if [ "$(cat /proc/sys/vm/max_map_count)" -lt 1048576 ]; then
    echo 'raising vm.max_map_count to 1048576 until the next boot, for User-Mode Linux' >&2
    sysctl -qw vm.max_map_count=1048576 || fail "can't raise vm.max_map_count"
  fi
  kernel=$("$scripts/guest/uml-kernel.sh") || fail "can't build User-Mode Linux"
}

# Not a tap device: the driver of Linux 7.2 crashes on one if the kernel is built for several processors.
add_nic() {
  ip link add "$1" type veth peer name "$1-g"
  ip link set "$1-g" addrgenmode none promisc on up
  ethtool -K "$1" tx off >/dev/null
}

# The driver's packet socket would also receive the frames that the guest sends. In classic BPF:
write_filter() {
  printf '\x20\0\0\0\x04\xf0\xff\xff' # load the packet type;
  printf '\x15\0\0\x01\x04\0\0\0'     # if it is PACKET_OUTGOING,
  printf '\x06\0\0\0\0\0\0\0'         # drop the packet,
  printf '\x06\0\0\0\0\0\x04\0'       # else accept it.
}

# The guest's first script. It starts with this machine's files as its read-only root.
write_init() {
  cat <<END
#!/bin/bash
set -e
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t tmpfs boot ${work@Q}/boot
cd ${work@Q}/boot
mkdir host writable layer new
mount -t hostfs -o ro host host
$(mount_root host layer new)
mount -t hostfs writable writable
mount --bind writable${exchange@Q} new/run/guest
${writable:+mount --bind writable${writable@Q} new${writable@Q}}
mkdir new/run/old
cd new
pivot_root . run/old
cd /
umount --lazy /run/old
${GUEST_NIC:+ip link set vec0 name eth0}
exec /bin/bash /run/guest/command
END
}

# Each system call of the guest is a switch between two processes, which is much cheaper on one processor. The lock lasts until this shell ends.
bind_to_free_processor() {
  local cpu
  mkdir -p /run/lock
  for ((cpu = $(nproc --all) - 1; cpu >= 0; cpu--)); do
    exec 8>"/run/lock/fabric-guest-cpu$cpu"
    if flock --nonblock 8 && taskset --pid --cpu-list "$cpu" "$BASHPID" &>/dev/null; then return; fi
  done
}

start_guest() {
  if [ "${GUEST_CPUS:-1}" = 1 ]; then bind_to_free_processor; fi
  mkdir "$work"/{boot,memory}
  write_init >"$work/init"
  chmod +x "$work/init"
  write_filter >"$work/filter"

  echo "booting User-Mode Linux $("$kernel" --version) …" >&2
  # The guest's memory is a file in TMPDIR; /dev/shm may be too small, or forbid execution. At its end the kernel signals its whole process
  # group, so it gets a session of its own. Where sessions share the processors equally, that one inherits this process's priority.
  # shellcheck disable=SC2016  # the inner shell expands it
  TMPDIR=$work/memory exec timeout "$timeout" unshare --mount setsid sh -ec '
    mount -t tmpfs -o size=100% memory "$TMPDIR"
    if [ -w /proc/self/autogroup ]; then nice >/proc/self/autogroup; fi
    exec "$@"' sh "$kernel" "mem=$memory" seccomp=on "ncpus=${GUEST_CPUS:-1}" \
    rootfstype=hostfs ro "init=$work/init" con=null con0=null,fd:1 "uml_dir=$work" quiet panic=-1 \
    ${GUEST_NIC:+"vec0:transport=raw,ifname=$GUEST_NIC-g,bpffile=$work/filter"} </dev/null > >(cat >"$work/console") 2>&1
}
