#!/usr/bin/env bash
# Prints the path of the last MinIO that requires Content-MD5, for tests that need an S3 server. Installs it from conda-forge first if it is missing.
#
# Without micromamba it prints nothing, and those tests are skipped; with CI=true that is an error.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh
. scripts/conda.sh

conda_program minio-2024 minio-server=2024.12.18 bin/minio
