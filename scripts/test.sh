#!/usr/bin/env bash
# test.sh [--all] [PROJECT…]: builds everything once and runs every test project, or those named: scripts/test.sh Fabric.Ovs.Tests
#
# It runs the quick tier, and with --all every test. test-kernel.sh runs Fabric.Kernel, the tests on the kernel datapath.
#
# The last line is always "N passed, N failed, N skipped"; the exit code is 0 only if tests ran and none failed.
# As root every project runs inside namespaces of its own (mounts, network, processes), so that a test can disturb
# neither the machine nor another project, and whatever it leaves behind is found, counted as a failure, and gone.
#
#   FABRIC_TEST_HANG=8m      a test that says nothing for so long is reported by name and stopped; 20m with --all
#   FABRIC_TEST_ISOLATE=0    runs the tests on the machine itself, to look at what a failing one made
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1
# Hundreds of programs start, and end before it pays that the runtime compiles their code a second time, or keeps it unwritable.
export DOTNET_TC_CallCountThreshold=C8 DOTNET_EnableWriteXorExecute=0
# Idle threads of the pool spin before they sleep, and take the processors from those that have work.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
# make leaves them out.
export RunAnalyzers=true
results=$PWD/TestResults
passed=0 failed=0 skipped=0
export TEST_TIER=quick
if [ "${1:-}" = --all ]; then TEST_TIER=all; shift; fi
kernel=Fabric.Kernel

finish() {
  printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
  if [ "$failed" -gt 0 ] || [ "$passed" = 0 ]; then exit 1; fi
  exit 0
}

# A failure that is no test: it counts as one, so that no red run ends in "0 failed".
fail_check() {
  failed=$((failed + 1))
  echo "FAILED $*"
}

test_projects() {
  local project name
  for project in tests/*/*.csproj; do
    name=$(basename "$project" .csproj)
    if ! grep -q 'Include="Microsoft.NET.Test.Sdk"' "$project"; then continue; fi
    if [ $# = 0 ] || [[ " $* " == *" $name "* ]]; then echo "$name"; fi
  done
}

selected() { [[ " ${names[*]} " == *" $1 "* ]]; }

# Projects that start daemons or make namespaces have deadlines to meet.
touches_system() {
  grep -qE 'Fabric\.Lab|Fabric\.Demo' "tests/$1/$1.csproj" || grep -qsE '"(ip|nsenter|unshare|mount|chroot)"' -r "tests/$1" --include='*.cs'
}

isolation_works() {
  [ "${FABRIC_TEST_ISOLATE:-1}" != 0 ] && [ "$(id -u)" = 0 ] &&
    unshare --mount --net --pid --fork --kill-child --mount-proc true 2>/dev/null
}

# run_lane NAME…: runs those that no other lane has begun.
run_lane() {
  local name command
  for name in "$@"; do
    if ! mkdir "$results/$name.begun" 2>/dev/null; then continue; fi
    echo "$name …"
    if [[ $name == "$kernel"* ]]; then
      # The guest is the longest job and can use one processor only. With an equal share it would end long after all others.
      command=(nice -n -10 scripts/test-kernel.sh "$results" "$TEST_TIER")
      if [ "$name" != "$kernel" ]; then command=(scripts/test-kernel.sh "$results" "$(tr '[:upper:]' '[:lower:]' <<<"${name##*.}")"); fi
      # It makes its own namespaces. This one ends all its processes when the run is interrupted.
      if [ "$isolated" = 1 ]; then command=(unshare --pid --fork --kill-child --mount-proc "${command[@]}"); fi
    elif [ "$isolated" = 1 ]; then
      command=(unshare --mount --net --pid --fork --kill-child --mount-proc scripts/test-project.sh "$name" "$results" isolated)
    else
      command=(scripts/test-project.sh "$name" "$results")
    fi
    "${command[@]}" >"$results/$name.out" 2>&1 </dev/null
    echo $? >"$results/$name.status"
    # One write per project, so that the lanes cannot interleave within a report.
    report "$name" >"$results/$name.report"
    cat "$results/$name.report"
  done
}

# The line of one project, and under it every failure and every skip, whole. Ends in a line for the sums, in a file.
report() {
  local name=$1 status time
  status=$(cat "$results/$name.status")
  time=$(cat "$results/$name.time" 2>/dev/null)
  awk -v name="$name" -v status="$status" -v time="${time:-?}" -v sums="$results/$name.sums" \
    -v left="$results/$name.left" -f scripts/trx.awk "$results/$name.trx" /dev/null 2>"$results/$name.awk"
  if [ ! -s "$results/$name.sums" ]; then
    echo '0 1 0' >"$results/$name.sums"
    echo "$name: no readable result; its whole output follows"
    cat "$results/$name.awk" "$results/$name.out"
  elif [ -e "$results/$name.broken" ] || grep -q ' whole$' "$results/$name.sums"; then
    cat "$results/$name.out"
  fi
}

# What the tests need and the build does not. It runs beside the build, which begins on one processor.
install_for_tests() {
  scripts/install-dependencies.sh || return 1
  scripts/install-kubernetes.sh >"$results/kubernetes" || return 1
  scripts/install-helm.sh >/dev/null || return 1
  scripts/install-actionlint.sh >/dev/null || return 1
  if [ "$TEST_TIER" = all ]; then { scripts/install-prometheus.sh && scripts/install-coredns.sh; } >/dev/null || return 1; fi
  if selected "$kernel" && scripts/guest.sh --needed; then scripts/guest.sh --prepare; fi
}

build() { step "building $1 (Release)" dotnet build "$2" -c Release -v q --nologo '-clp:NoSummary;ErrorsOnly' -tl:off; }

build_tests() {
  local name
  if [ $# = 0 ]; then
    build everything Fabric.sln
    return
  fi
  for name in "${names[@]}"; do
    build "$name" "tests/$name" || return 1
  done
  # The full tier runs tests of these projects on the kernel datapath too.
  if [ "$TEST_TIER" = all ] && selected "$kernel"; then
    for name in Fabric.EndToEnd Fabric.Node.Tests Fabric.Linux.Tests; do build "$name" "tests/$name" || return 1; done
  fi
}

# What only end-to-end tests of make test-all run. After a failure the other tests still run, and those that lack something are skipped.
build_deliverables() {
  local agents variable
  make --no-print-directory image package || fail_check 'the build of the images and the package'
  { scripts/install-dependencies.sh emulator && make --no-print-directory image package ARCH=arm64 RunAnalyzers=false; } || fail_check 'the build for arm64'
  if agents=$(scripts/earlier-agents.sh); then
    while IFS= read -r variable; do export "${variable?}"; done <<<"$agents"
  else
    fail_check 'the build of the earlier agents'
  fi
}

mapfile -t names < <(test_projects "$@")
for name in "$@"; do
  if ! selected "$name"; then
    fail_check "no test project named $name"
    finish
  fi
done
if selected "$kernel" && [ "$(id -u)" != 0 ]; then
  echo "skipped $kernel: the tests on the kernel datapath need root"
  skipped=1
  mapfile -t names < <(test_projects "$@" | grep -vxF "$kernel")
fi
if ! scripts/install-dependencies.sh build; then
  fail_check 'the dependencies are not complete'
  finish
fi

rm -rf "$results"
mkdir -p "$results"
export STEP_LINES=1
install_for_tests &
installation=$!
build_tests "$@" || fail_check 'the build'
wait "$installation" || fail_check 'the dependencies are not complete'
if [ "$failed" -gt 0 ]; then finish; fi
KUBEBUILDER_ASSETS=$(cat "$results/kubernetes")
if [ -n "$KUBEBUILDER_ASSETS" ]; then
  # Some tests look for kubectl in PATH.
  export KUBEBUILDER_ASSETS PATH=$PATH:$KUBEBUILDER_ASSETS
  echo "The Kubernetes API is that of $("$KUBEBUILDER_ASSETS/kube-apiserver" --version), in $KUBEBUILDER_ASSETS"
fi

isolated=0
if isolation_works; then isolated=1; fi
before=$(ls /run/netns 2>/dev/null | grep '^fab-t')
# Three lanes: two for what has deadlines, and one for what needs nothing but processors and gets what the others leave.
# The longest jobs come first, so that the lanes end together.
parts=() timed=() beside=()
for name in "${names[@]}"; do
  if [ "$name" = "$kernel" ]; then
    if [ "$TEST_TIER" = all ] && scripts/guest.sh --needed; then parts=("$name".{Routing,Encryption} "${parts[@]}"); fi
    parts=("$name" "${parts[@]}")
  # Longer than all others together, so both lanes take part in it, by the first letters of its classes.
  elif [ $# = 0 ] && [ "$name" = Fabric.EndToEnd ]; then parts+=("$name".{A-C,D-J,K-O,P-P,Q-Z})
  elif [[ $name == Fabric.@(Browser|Cluster.Tests|Node.Tests) ]]; then timed=("$name" "${timed[@]}")
  elif touches_system "$name"; then timed+=("$name")
  else beside+=("$name"); fi
done
# An interrupted run takes its lanes with it, and what runs in them: a signal to a shell does not reach its child, and unshare heeds
# no other than this one. --kill-child does the rest.
end_lanes() {
  local lanes
  lanes=$(jobs -p | paste -sd,)
  if [ -n "$lanes" ]; then kill -KILL ${lanes//,/ } $(ps -o pid= --ppid "$lanes") 2>/dev/null; fi
}
trap 'end_lanes; exit 130' INT TERM HUP
{ renice -n 5 "$BASHPID" >/dev/null; run_lane "${beside[@]}"; } &
# Only the end-to-end tests need the programs that ship.
if { [ $# = 0 ] || selected "$kernel"; } && ! make --no-print-directory build; then
  fail_check 'the build of the programs'
  parts=()
elif [ "$TEST_TIER" = all ] && selected Fabric.EndToEnd; then
  build_deliverables
elif [ "$TEST_TIER" = all ] && selected "$kernel"; then
  make --no-print-directory image || fail_check 'the build of the images'
fi
run_lane "${parts[@]}" "${timed[@]}" &
run_lane "${parts[@]}" "${timed[@]}" &
wait

for name in "${parts[@]}" "${timed[@]}" "${beside[@]}"; do
  read -r p f s _ <"$results/$name.sums" || { p=0 f=1 s=0; }
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
done

# Without isolation the leftovers are on the machine itself. Only what appeared during the run is ours.
if [ "$isolated" = 0 ] && [ "$(id -u)" = 0 ]; then
  for netns in $(ls /run/netns 2>/dev/null | grep '^fab-t'); do
    if ! grep -qxF "$netns" <<<"$before"; then
      fail_check "the network namespace $netns was left behind; it is deleted now"
      ip netns delete "$netns"
    fi
  done
fi
finish
