#!/usr/bin/env bash
# Records which generic code of .NET the agent and the command compile while they run, for the next build to do that ahead.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/step.sh
demo=tests/Fabric.Demo/bin/Release/net10.0/Fabric.Demo.dll
logs=$(mktemp -d)
trap 'rm -rf "$logs"; step "removing the demo" dotnet "$demo" --down' EXIT

record() {
  # What is compiled ahead already would be missing in the record, so the runtime is to pass over it.
  env DOTNET_ReadyToRunExcludeList="fabric;fabric-node;$(ls src | paste -sd ';')" DOTNET_PerfMapEnabled=3 DOTNET_PerfMapJitDumpPath="$logs" \
    DOTNET_JitStdOutFile="$logs/jit.txt" DOTNET_JitDisasmSummary=1 LD_PRELOAD="$logs/keep-log-open.so" "$@"
}

# An agent that starts again reads snapshots.
start_again() {
  local node pid command
  for node in /tmp/fab-demo/node-*; do
    pid=$(cat "$node/state/lock")
    mapfile -d '' command <"/proc/$pid/cmdline"
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
    record timeout 15 ip netns exec "fab-demo-${node##*-}" "${command[@]}" || [ $? -eq 124 ]
  done
}

gcc -shared -fPIC -Wall -Werror -o "$logs/keep-log-open.so" bench/Fabric.Profile/keep-log-open.c
step 'recording the demo on Kubernetes' record dotnet "$demo" --kubernetes
step 'recording the demo' record dotnet "$demo" --keep
step 'recording agents that start again' start_again
step 'building the profile writer' dotnet build bench/Fabric.Profile -c Release -v q --nologo
for program in Fabric.Node/fabric-node Fabric.Cli/fabric; do
  project=src/${program%/*}
  dotnet bench/Fabric.Profile/bin/Release/net10.0/Fabric.Profile.dll \
    "$logs" "$project/bin/Release/net10.0/linux-x64/${program#*/}.dll" "$project/startup.mibc"
done
