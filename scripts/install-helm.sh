#!/usr/bin/env bash
# install-helm.sh [3]: prints the folder with the Helm that renders and tests the chart, or with Helm 3.
# It installs that from conda-forge first if it is missing.
#
# The version is fixed, because the rendered manifests are committed. Without micromamba it prints no folder, and the chart's tests are skipped;
# with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

version=4.2
if [ "${1:-}" = 3 ]; then version=3.19; fi
conda_program "helm-$version" "kubernetes-helm=$version" bin
