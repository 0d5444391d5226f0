#!/usr/bin/env bash
# Prints the folder with Debian's Prometheus, which tests the alerts and the dashboard. Downloads it first if it is missing.
#
# The package is unpacked into the user's cache, because installing it would start a service.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fabric/prometheus
if [ ! -x "$prefix/usr/bin/prometheus" ]; then
  mkdir -p "$(dirname "$prefix")"
  work=$(mktemp -d "$prefix.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  download() { (cd "$work" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download prometheus); }
  download 2>/dev/null || { step 'updating the package lists' apt-get update -q && download; } >&2
  dpkg-deb -x "$work"/prometheus_*.deb "$work/files"
  # Another checkout may have been faster.
  mv -T "$work/files" "$prefix" 2>/dev/null || [ -x "$prefix/usr/bin/prometheus" ]
fi
echo "$prefix/usr/bin"
