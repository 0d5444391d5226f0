#!/usr/bin/env bash
# Builds the test runner (tests/Fabric.TestRunner) and starts it. scripts/test.sh --help has its options.
#
#   FABRIC_TEST_HANG=8m      a test that says nothing for so long is reported by name and stopped; 40m with --all
#   FABRIC_TEST_ISOLATE=0    runs the tests on the machine itself, to look at what a failing one made
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1
# Hundreds of programs start, and end before it pays that the runtime compiles their code a second time, or keeps it unwritable.
export DOTNET_TC_CallCountThreshold=C8 DOTNET_EnableWriteXorExecute=0
# Idle threads of the pool spin before they sleep, and take the processors from those that have work.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"

runner=tests/Fabric.TestRunner
assembly=$runner/bin/Release/net10.0/Fabric.TestRunner.dll
if [ ! -e "$assembly" ] || [ -n "$(find "$runner" \( -name bin -o -name obj \) -prune -o -type f -newer "$assembly" -print)" ]; then
  scripts/install-dependencies.sh build >&2
  step 'building the test runner' scripts/compile build "$runner" -c Release -v q >&2
  touch "$assembly"
fi
# A copy runs, because the build of the solution may replace the assembly.
copy=$runner/bin/running-$$
cp -r "${assembly%/*}" "$copy"
trap 'rm -rf "$copy"' EXIT
STEP_LINES=1 dotnet "$copy/Fabric.TestRunner.dll" "$@"
