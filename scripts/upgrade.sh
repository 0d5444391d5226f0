#!/bin/sh
# Builds the agent of an earlier revision beside this one, and lets the nodes of the end-to-end lab change between both.
set -eu
cd "$(dirname "$0")/.."
from=${1:?usage: make upgrade FROM=REVISION}
RELEASED_AGENT=$(scripts/released-agent.sh "$from")
export RELEASED_AGENT
scripts/step 'building the tests' env NATIVE="${NATIVE:-1}" scripts/compile build tests/Fabric.EndToEnd -c Release -v q --nologo
dotnet test --nologo \
  tests/Fabric.EndToEnd/bin/Release/net10.0/Fabric.EndToEnd.dll --filter 'FullyQualifiedName~UpgradeTests|FullyQualifiedName~The_last_release'
