#!/usr/bin/env bash
# test-kernel.sh [--api-server | --control-planes | --api-server-inside] COMMAND…: runs the command with its labs on the kernel datapath.
#
# It runs on this machine if its kernel has that datapath, else in a guest (guest.sh). Two options start Kubernetes outside the
# guest, where it is much cheaper, and need a network namespace of their own:
#
#   --api-server       kube-apiserver, with Fabric's manifests applied
#   --control-planes   each API server or control plane that a lab starts
#
# With --api-server-inside, the labs start kube-apiserver in the guest instead, and with no option the in-memory API server.
set -euo pipefail
self=$(realpath "${BASH_SOURCE[0]}")
root=${self%/*/*}

api_address=10.90.0.210 guest_address=10.90.0.211 nic=fabt-guest
export LAB_DATAPATH=kernel

kubernetes=() launcher=() environment=(-u KUBEBUILDER_ASSETS)
case ${1:-} in
  '') echo 'usage: test-kernel.sh [--api-server | --control-planes | --api-server-inside] COMMAND…' >&2; exit 2 ;;
  --guest)
    ip address add "$guest_address/24" dev eth0
    ip link set eth0 up
    exec "${@:2}" ;;
  --api-server) kubernetes=(lab --service-cidr '10.96.0.0/16,fd00:10:96::/112'); shift ;;
  --control-planes) kubernetes=(control-planes); shift ;;
  --api-server-inside) environment=(); shift ;;
esac
if [ -x "${KUBEBUILDER_ASSETS:-/nonexistent}/kube-proxy" ]; then export LAB_KUBE_PROXY=$KUBEBUILDER_ASSETS/kube-proxy; fi

if ! "$root/scripts/guest.sh" --needed; then
  # Without a guest the lab starts its own control plane.
  if [ "${kubernetes[0]:-}" != lab ]; then exec "$@"; fi
  ip address add "$api_address/32" dev lo
elif [ ${#kubernetes[@]} = 0 ]; then
  # Without KUBEBUILDER_ASSETS, labs in the guest use the in-memory API server.
  exec env "${environment[@]}" "$root/scripts/guest.sh" "$@"
else
  GUEST_NIC=$nic "$root/scripts/guest.sh" --add-nic
  trap 'ip link delete "$nic"' EXIT
  ip address add "$api_address/24" dev "$nic"
  ip link set "$nic" up
  launcher=(env "GUEST_NIC=$nic" "$root/scripts/guest.sh" "$self" --guest)
fi
dotnet "$root/tests/Fabric.KubernetesApi/bin/Release/net10.0/Fabric.KubernetesApi.dll" "${kubernetes[@]}" --address "$api_address" -- "${launcher[@]}" "$@"
