#!/usr/bin/env bash
# test-kernel.sh RESULTS quick|all|routing|encryption: runs the tests of the kernel datapath, as root, once the solution and out/ are built.
#
# They run on this machine if its kernel has the openvswitch module, else in one guest (guest.sh). The API server runs
# outside the guest. Writes Fabric.Kernel.trx and Fabric.Kernel.time into the directory RESULTS.
#
#   quick        tests/Fabric.Kernel
#   all          also the tests with the trait Tier=kernel, and in the guest those of other projects that are listed below
#   routing      the tests of routing and BGP, as Fabric.Kernel.Routing. They take so long in a guest that they get one of their own
#   encryption   likewise those of encryption, as Fabric.Kernel.Encryption
#
#   KERNEL_FILTER=EXPRESSION   runs the tests that this filter of dotnet test selects, instead of the tier's
set -euo pipefail
self=$(realpath "${BASH_SOURCE[0]}")
root=${self%/*/*}
# shellcheck source=scripts/step.sh
. "$root/scripts/step.sh"
export PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin

api_address=10.90.0.210 guest_address=10.90.0.211 tap=fabt-guest

# Tests whose labs run on either datapath. On a machine that has the module, their own projects run them on the kernel's.
matrix=(
  Fabric.EndToEnd.TunnelTests
  Fabric.EndToEnd.FlannelTests
  Fabric.EndToEnd.NetworkPolicyTests
  Fabric.Node.Tests.Pipeline.{Pipeline,Policy,Service,ServiceConnection,HostService,Egress}TrafficTests
  Fabric.Node.Tests.Pipeline.PipelineSecurityTests
)
routing=(Fabric.EndToEnd.{RoutingMode,DirectRouting,Bgp}Tests)

name_of() { if [[ $1 == @(quick|all) ]]; then echo Fabric.Kernel; else echo "Fabric.Kernel.${1^}"; fi; }

assembly() { echo "$root/tests/$1/bin/Release/net10.0/$1.dll"; }

# In namespaces of its own: starts the API server, and beside it the tests or their guest.
run_isolated() {
  local results=$1 tier=$2 projects=(Fabric.Kernel) filter='FullyQualifiedName~Fabric.Kernel.' launcher=() command project
  case $tier in
    quick) filter+='&Tier!=all' ;;
    all) projects+=(Fabric.Linux.Tests) filter+='|Tier=kernel' ;;
    routing) projects=(Fabric.EndToEnd) filter=$(printf '|FullyQualifiedName~%s' "${routing[@]}" | cut -c2-) ;;
    encryption) projects=(Fabric.EndToEnd) filter='FullyQualifiedName~Fabric.EndToEnd.Encrypt' ;;
  esac
  ip link set lo up
  mkdir -p /run/netns
  mount -t tmpfs fab-t /run/netns
  if "$root/scripts/guest.sh" --needed; then
    ip tuntap add "$tap" mode tap
    ip address add "$api_address/24" dev "$tap"
    ip link set "$tap" up
    export GUEST_TAP=$tap GUEST_WRITABLE=$results
    launcher=("$root/scripts/guest.sh" "$self" --guest)
    if [ "$tier" = all ]; then
      projects+=(Fabric.EndToEnd Fabric.Node.Tests)
      filter+=$(printf '|FullyQualifiedName~%s' "${matrix[@]}")
    fi
    if [ "$tier" != quick ]; then export GUEST_SECONDS=7200; fi
    if [ "$tier" = encryption ]; then export GUEST_SECONDS=10800; fi
  else
    ip address add "$api_address/32" dev lo
  fi
  export LAB_DATAPATH=kernel
  if [ -x "${KUBEBUILDER_ASSETS:-/nonexistent}/kube-proxy" ]; then export LAB_KUBE_PROXY=$KUBEBUILDER_ASSETS/kube-proxy; fi

  # Not dotnet test, which only starts this program: each further .NET process costs the guest many seconds.
  command=(dotnet "$(dotnet msbuild "$root/tests/Fabric.Kernel" -getProperty:MSBuildToolsPath)/vstest.console.dll")
  for project in "${projects[@]}"; do command+=("$(assembly "$project")"); done
  command+=("--TestCaseFilter:${KERNEL_FILTER:-$filter}" "--ResultsDirectory:$results" --nologo
    "--logger:trx;LogFileName=$(name_of "$tier").trx" '--logger:console;verbosity=normal')
  dotnet "$(assembly Fabric.KubernetesApi)" lab --address "$api_address" --service-cidr 10.96.0.0/16,fd00:10:96::/112 -- "${launcher[@]}" "${command[@]}"
}

case ${1:-} in
  --guest)
    ip address add "$guest_address/24" dev eth0
    ip link set eth0 up
    exec "${@:2}" ;;
  --isolated)
    run_isolated "$2" "$3"
    exit ;;
esac

if [ $# != 2 ] || [[ $2 != @(quick|all|routing|encryption) ]]; then
  echo 'usage: test-kernel.sh RESULTS quick|all|routing|encryption' >&2
  exit 2
fi
mkdir -p "$1"
results=$(realpath "$1")
if "$root/scripts/guest.sh" --needed; then "$root/scripts/guest.sh" --prepare; fi

# Agents take other variables for options, and clients for a proxy's address.
environment=(LC_ALL=C.UTF-8 VSTEST_TESTHOST_SHUTDOWN_TIMEOUT=30000 VSTEST_CONNECTION_TIMEOUT=600)
for variable in $(compgen -e); do
  case $variable in
    PATH | HOME | CI | XDG_CACHE_HOME | DOTNET_* | GUEST_* | KUBEBUILDER_ASSETS | KERNEL_FILTER) environment+=("$variable=${!variable}") ;;
  esac
done

began=$(now_ms) status=0
env -i "${environment[@]}" unshare --mount --net --pid --fork --kill-child --mount-proc "$self" --isolated "$results" "$2" || status=$?
seconds $(($(now_ms) - began)) >"$results/$(name_of "$2").time"
exit "$status"
