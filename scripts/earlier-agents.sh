#!/usr/bin/env bash
# earlier-agents.sh [REVISION]: builds the earlier agents that the upgrade tests run, and prints the variables that name them.
#
#   RELEASED_AGENT        the agent of REVISION; by default, of the last release
#   OLDER_FORMAT_AGENT    an agent that can't read the newest journal format: the same one, or else that of the last release before that format
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

# The newest first.
releases=(aa927ab3 4a22366a 1709fa84)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/fabric/agents
format_file=src/Fabric.Messages/Entities/FormatLevel.cs

commit_of() {
  git rev-parse --verify --quiet "$1^{commit}" || {
    echo "$1 is no revision of this repository (in a shallow clone: git fetch --unshallow)" >&2
    return 2
  }
}

newest_format() { sed -n 's/.* Newest = \([0-9]*\);/\1/p'; }

# build_agent COMMIT: builds the agent into the cache, unless it is there. Native code would take far longer, and has the same formats and protocols.
build_agent() (
  if [ -x "$cache/$1/fabric-node" ]; then exit 0; fi
  tree=$(mktemp -d)
  trap 'rm -rf "$tree"' EXIT
  git archive "$1" | tar -x -C "$tree"
  step "building the agent of ${1:0:8}" make -C "$tree" RunAnalyzers=false NATIVE=0 out/fabric-node >&2
  install -D -m 755 "$tree/out/fabric-node" "$cache/$1/fabric-node"
)

released=$(commit_of "${1:-${releases[0]}}")
newest=$(newest_format <"$format_file")
for revision in "$released" "${releases[@]}"; do
  older=$(commit_of "$revision")
  if [ "$(git show "$older:$format_file" 2>/dev/null | newest_format)" != "$newest" ]; then break; fi
done
build_agent "$released"
build_agent "$older"
echo "RELEASED_AGENT=$cache/$released/fabric-node"
echo "OLDER_FORMAT_AGENT=$cache/$older/fabric-node"
