#!/usr/bin/env bash
# Prints the path of actionlint, which checks the workflows. Installs it from conda-forge first if it is missing.
#
# Without micromamba it prints nothing, and that check is skipped; with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

conda_program actionlint-1.7 actionlint=1.7 bin/actionlint
