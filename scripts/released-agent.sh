#!/usr/bin/env bash
# released-agent.sh [REVISION]: builds the agent of the last release, or of REVISION, for the upgrade tests, and prints its path.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

revision=${1:-c68c1500}
commit=$(git rev-parse --verify --quiet "$revision^{commit}") || {
  echo "$revision is no revision of this repository (in a shallow clone: git fetch --unshallow)" >&2
  exit 2
}
agent=${XDG_CACHE_HOME:-$HOME/.cache}/fabric/agents/$commit/fabric-node

if [ ! -x "$agent" ]; then
  tree=$(mktemp -d)
  trap 'rm -rf "$tree"' EXIT
  git archive "$commit" | tar -x -C "$tree"
  # An earlier commit may ask for a newer SDK than it needs.
  cp global.json "$tree/"
  # Native code would take far longer, and has the same formats and protocols.
  step "building the agent of ${commit:0:8}" make -C "$tree" RunAnalyzers=false NATIVE=0 out/fabric-node >&2
  install -D -m 755 "$tree/out/fabric-node" "$agent"
fi
echo "$agent"
