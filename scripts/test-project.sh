#!/usr/bin/env bash
# test-project.sh NAME RESULTS [isolated]: runs one test project that is already built; test.sh calls it.
#
# Writes NAME.trx, NAME.time and, if something was left behind, NAME.left into the folder RESULTS.
# Fabric.EndToEnd.A-C is the part of Fabric.EndToEnd whose classes begin with A to C.
# TEST_TIER=quick leaves out the tests that only make test-all runs.
# "isolated" says that this process is the first of namespaces of its own: nothing in them is anyone else's.
set -uo pipefail
name=$1 results=$2 isolated=${3:-}
. "$(dirname "${BASH_SOURCE[0]}")/step.sh"

if [ "$isolated" = isolated ]; then
  ip link set lo up
  # ip netns add shares its mounts with the machine unless /run/netns is a mount of ours.
  mkdir -p /run/netns && mount -t tmpfs fab-t /run/netns
  # Nor do tests see what agents, Open vSwitch and CNI plugins of the machine have left or serve, or leave anything beside it.
  mkdir -p /var/lib/cni
  for folder in /etc/cni /etc/fabric /run/fabric /run/openvswitch /var/lib/cni /var/lib/fabric; do
    if [ -d "$folder" ]; then mount -t tmpfs -o mode=755 fab-t "$folder"; fi
  done
fi

# What tests share, a daemon for instance, ends when their process exits; by default that is killed 100 ms after the last test.
export VSTEST_TESTHOST_SHUTDOWN_TIMEOUT=30000

# The longest tests on real kubelets take 11 minutes on a busy machine.
project=$name conditions=() hang=20m
if [ "${TEST_TIER:-all}" = quick ]; then conditions+=('Tier!=all') hang=8m; fi
# Where this kernel lacks modules, test-kernel.sh runs these tests in its guest.
if scripts/guest.sh --needed; then conditions+=('Tier!=kernel'); fi
if [[ $name =~ ^(.*)\.([A-Z])-([A-Z])$ ]]; then
  project=${BASH_REMATCH[1]} classes=()
  for letter in {A..Z}; do
    if [[ $letter < ${BASH_REMATCH[2]} || $letter > ${BASH_REMATCH[3]} ]]; then continue; fi
    classes+=("FullyQualifiedName~$project.$letter")
  done
  conditions+=("($(IFS='|'; echo "${classes[*]}"))")
fi
filter=()
if [ ${#conditions[@]} -gt 0 ]; then filter=(--filter "$(IFS='&'; echo "${conditions[*]}")"); fi

# Of the environment, only what is meant for tests. Agents, etcd and Open vSwitch take variables for options, clients for a proxy's address.
environment=(LC_ALL=C.UTF-8)
for variable in $(compgen -e); do
  case $variable in
    PATH | HOME | CI | DOTNET_* | VSTEST_* | KUBEBUILDER_ASSETS | RELEASED_AGENT | OLDER_FORMAT_AGENT | CHROMIUM | TEST_TIER | LAB_DATAPATH) ;;
    FABRIC_SEED | FABRIC_SEEDS | FABRIC_FIRST_SEED | FABRIC_SEEDS_UNTIL | FABRIC_TRACE | FABRIC_STORE_JOURNAL | FABRIC_WRITE_GOLDEN)
      if [ "$project" = Fabric.EndToEnd ]; then continue; fi ;;
    *) continue ;;
  esac
  environment+=("$variable=${!variable}")
done

began=$(now_ms)
# Given an assembly, dotnet test ignores --blame-hang-dump-type and writes a full dump.
env -i "${environment[@]}" dotnet test "tests/$project/bin/Release/net10.0/$project.dll" "${filter[@]}" --logger "trx;LogFileName=$name.trx" --results-directory "$results" \
  "--Blame:CollectHangDump;TestTimeout=${FABRIC_TEST_HANG:-$hang};HangDumpType=None"
status=$?
seconds $(($(now_ms) - began)) >"$results/$name.time"

# A child that is on its way out has a moment for it. What is still there then was left.
left_processes() {
  local folder pid command
  for folder in /proc/[0-9]*; do
    pid=${folder#/proc/}
    if [ "$pid" = $$ ] || [ "$pid" = "$BASHPID" ] || [ "$pid" = "$PPID" ]; then continue; fi
    # Empty for a zombie, whose parent has yet to look at it.
    command=$(tr '\0' ' ' 2>/dev/null <"$folder/cmdline") || continue
    if [ -n "$command" ]; then echo "process $command"; fi
  done
}

if [ "$isolated" = isolated ]; then
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    if [ -z "$(left_processes)" ]; then break; fi
    sleep 0.3
  done
  {
    left_processes
    for netns in /run/netns/*; do
      if [ -e "$netns" ]; then echo "network namespace ${netns#/run/netns/}"; fi
    done
    ip -o link | awk -F': ' '$2 != "lo" { print "network interface " $2 }'
  } >"$results/$name.left"
fi
exit $status
