#!/usr/bin/env bash
# demo-programs.sh [GROUP…]: builds the demo, and in out/demo the agent and the CLI that it runs. Meanwhile it installs these groups of packages.
#
# The two programs are not compiled ahead of time: that takes longer than it saves in one demo.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

scripts/install-dependencies.sh build
export STEP_LINES=1
scripts/install-dependencies.sh "$@" &
installation=$!
trap 'wait' EXIT

mkdir -p out/demo
cat >out/demo/demo.slnf <<'END'
{"solution": {"path": "../../Fabric.sln", "projects": [
  "src/Fabric.Node/Fabric.Node.csproj", "src/Fabric.Cli/Fabric.Cli.csproj", "src/Fabric.Cni/Fabric.Cni.csproj", "tests/Fabric.Demo/Fabric.Demo.csproj"]}}
END
step 'building the agent, the CLI and the demo' scripts/compile build out/demo/demo.slnf -c Release -v q
cp -a src/Fabric.{Cli,Node}/bin/Release/net10.0/linux-x64/. --remove-destination out/demo/
wait "$installation"
