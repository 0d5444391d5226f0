#!/usr/bin/env bash
# test-isolated.sh FILE COMMAND…: runs the command, and lists in FILE what it leaves behind.
#
# It must be the first process of new mount, network and process namespaces, so that nothing in them is anyone else's.
set -uo pipefail
left=$1
shift
[ $$ = 1 ] || { echo 'test-isolated.sh: run it with unshare --mount --net --pid --fork --mount-proc' >&2; exit 2; }

ip link set lo up
# ip netns add shares its mounts with the machine unless /run/netns is a mount of ours.
mkdir -p /run/netns && mount -t tmpfs fab-t /run/netns
# Nor do tests see what agents, Open vSwitch and CNI plugins of the machine have left or serve, or leave anything beside it.
mkdir -p /var/lib/cni
for folder in /etc/cni /etc/fabric /run/fabric /run/openvswitch /var/lib/cni /var/lib/fabric; do
  if [ -d "$folder" ]; then mount -t tmpfs -o mode=755 fab-t "$folder"; fi
done

# Tests stop agents. When a shell that started the run in the background ends, its process group is orphaned, and the kernel sends SIGHUP and SIGCONT to
# such a group if it has a stopped process. Job control gives the tests a group of their own.
set -m
"$@"
status=$?
set +m

left_processes() {
  local folder pid command
  for folder in /proc/[0-9]*; do
    pid=${folder#/proc/}
    if [ "$pid" = $$ ] || [ "$pid" = "$BASHPID" ]; then continue; fi
    # Empty for a zombie, whose parent has yet to look at it.
    command=$(tr '\0' ' ' 2>/dev/null <"$folder/cmdline") || continue
    if [ -n "$command" ]; then echo "process $command"; fi
  done
}

# A child that is on its way out has a moment for it. What is still there then was left.
for _ in {1..10}; do
  if [ -z "$(left_processes)" ]; then break; fi
  sleep 0.3
done
{
  left_processes
  for netns in /run/netns/*; do
    if [ -e "$netns" ]; then echo "network namespace ${netns#/run/netns/}"; fi
  done
  # With a tunnel's module, the kernel gives each namespace a device such as gre0@NONE.
  ip -o link | awk -F': ' '$2 != "lo" && $2 !~ /@NONE$/ { print "network interface " $2 }'
} >"$left"
exit $status
