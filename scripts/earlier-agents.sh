#!/usr/bin/env bash
# earlier-agents.sh --released|--older-format [REVISION]: builds an earlier agent for the upgrade tests, and prints its path.
#
#   --released       the agent of REVISION; by default, of the last release
#   --older-format   an agent that can't read the newest journal format: the same one, or else that of the last release before that format
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

# The newest first.
releases=(c68c1500 e6382915 aa927ab3 4a22366a 1709fa84)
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
  # An earlier commit may ask for a newer SDK than it needs.
  cp global.json "$tree/"
  step "building the agent of ${1:0:8}" make -C "$tree" RunAnalyzers=false NATIVE=0 out/fabric-node >&2
  install -D -m 755 "$tree/out/fabric-node" "$cache/$1/fabric-node"
)

# older_format_of COMMIT: prints the first of this commit and the releases that can't read the newest format.
older_format_of() {
  local newest revision commit
  newest=$(newest_format <"$format_file")
  for revision in "$1" "${releases[@]}"; do
    commit=$(commit_of "$revision") || return
    if [ "$(git show "$commit:$format_file" 2>/dev/null | newest_format)" != "$newest" ]; then break; fi
  done
  echo "$commit"
}

commit=$(commit_of "${2:-${releases[0]}}")
case ${1:-} in
  --released) ;;
  --older-format) commit=$(older_format_of "$commit") ;;
  *) echo 'usage: earlier-agents.sh --released|--older-format [REVISION]' >&2; exit 2 ;;
esac
build_agent "$commit"
echo "$cache/$commit/fabric-node"
