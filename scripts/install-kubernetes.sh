#!/usr/bin/env bash
# Prints the folder with the Kubernetes programs and the etcd that the tests run. Installs them first if they are missing.
#
# KUBEBUILDER_ASSETS names a folder to use instead. Otherwise micromamba installs them from conda-forge into the user's cache.
# Without micromamba it prints no folder, and the tests use the in-memory API server; with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

version=1.34

if [ -n "${KUBEBUILDER_ASSETS:-}" ]; then
  for program in kube-apiserver etcd; do
    if [ ! -x "$KUBEBUILDER_ASSETS/$program" ]; then
      echo "KUBEBUILDER_ASSETS=$KUBEBUILDER_ASSETS has no $program. Unset it to use Kubernetes $version from conda-forge." >&2
      exit 1
    fi
  done
  realpath "$KUBEBUILDER_ASSETS"
  exit 0
fi

name=kubernetes-$version
if ! conda_installed "$name"; then
  if ! command -v micromamba >/dev/null; then
    echo "micromamba is not in PATH, so Kubernetes $version can't be installed, and KUBEBUILDER_ASSETS is not set." >&2
    if [ "${CI:-}" = true ]; then
      echo 'With CI=true the tests need a real kube-apiserver.' >&2
      exit 1
    fi
    echo 'The tests use the in-memory API server. Tests that need kube-apiserver, kube-proxy or kubelets are skipped.' >&2
    exit 0
  fi
  conda_install "$name" "kubernetes-server=$version" "kubernetes-node=$version" "kubernetes-client=$version" etcd
fi
echo "$(conda_prefix "$name")/bin"
