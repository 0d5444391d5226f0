#!/usr/bin/env bash
# Prints the path of SeaweedFS, for tests that need an S3 server. Installs it from conda-forge first if it is missing.
#
# Without micromamba it prints nothing, and those tests are skipped; with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

conda_program seaweedfs seaweedfs bin/weed
