#!/usr/bin/env bash
# make demo K8S=1 KEEP=1: installs and builds what the playground needs, and starts it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"

demo=tests/Fabric.Demo/bin/Release/net10.0/Fabric.Demo.dll

build() { make --no-print-directory --silent "$@"; }

install_tools() {
  scripts/install-dependencies.sh nodes containerd image
  scripts/install-kubernetes.sh >/dev/null
  scripts/install-helm.sh >/dev/null
  scripts/install-coredns.sh >/dev/null
  scripts/image-packages.sh amd64 out/.debian >/dev/null
}

if [ "$(id -u)" != 0 ]; then
  echo 'The playground makes network namespaces, which only root may: sudo make demo K8S=1 KEEP=1' >&2
  exit 1
fi
if ! command -v micromamba >/dev/null; then
  echo 'The playground gets Kubernetes, Helm and CoreDNS from conda-forge, but micromamba is not in PATH.' >&2
  echo 'Install it: https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html' >&2
  exit 1
fi

scripts/install-dependencies.sh build
build "$demo"
# A playground that runs uses the programs in out/, so they stay as they are.
if ! dotnet "$demo" --has-playground; then
  export STEP_LINES=1
  install_tools &
  installation=$!
  trap 'wait' EXIT
  build build
  wait "$installation"
  build out/playground-image.tar
fi
KUBEBUILDER_ASSETS=$(scripts/install-kubernetes.sh) exec dotnet "$demo" --kubernetes --keep
