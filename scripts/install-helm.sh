#!/usr/bin/env bash
# Prints the folder with the Helm that renders and tests the chart. Installs it from conda-forge first if it is missing.
#
# The version is fixed, because the rendered manifests are committed. Without micromamba it prints no folder, and the chart's tests are skipped;
# with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

version=4.2
name=helm-$version
if ! conda_installed "$name"; then
  if ! command -v micromamba >/dev/null; then
    echo "micromamba is not in PATH, so Helm $version can't be installed." >&2
    if [ "${CI:-}" = true ]; then exit 1; fi
    exit 0
  fi
  conda_install "$name" "kubernetes-helm=$version"
fi
echo "$(conda_prefix "$name")/bin"
