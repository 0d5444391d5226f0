#!/usr/bin/env bash
# Prints the folder with the Helm that renders and tests the chart. Installs it from conda-forge first if it is missing.
#
# The version is fixed, because the rendered manifests are committed. Without micromamba it prints no folder, and the chart's tests are skipped;
# with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

conda_program helm-4.2 kubernetes-helm=4.2 bin
