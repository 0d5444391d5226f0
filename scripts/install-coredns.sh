#!/usr/bin/env bash
# Prints the path of CoreDNS, for tests that need a cluster's DNS. Installs it from conda-forge first if it is missing.
#
# Without micromamba it prints nothing, and those tests are skipped; with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

conda_program coredns coredns bin/coredns
