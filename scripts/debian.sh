# shellcheck shell=bash
# Sourced by the scripts that need packages of another Debian release than this machine runs.

# debian_mirror LABEL: prints the mirror of the archive Debian or Debian-Security that this machine uses, if it has one.
# shellcheck disable=SC2016  # apt-get expands it
debian_mirror() { apt-get indextargets --format '$(REPO_URI)' "Label: $1" | sort -u | head -n 1; }

# debian_bootstrap SUITE DIR OPTION…: runs mmdebstrap with this machine's mirrors. On another distribution, mmdebstrap uses its default ones.
debian_bootstrap() {
  local suite=$1 folder=$2 sources=() mirror security key='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
  shift 2
  [ -n "$(debian_mirror Debian)" ] || apt-get update -q || true
  mirror=$(debian_mirror Debian) security=$(debian_mirror Debian-Security)
  if [ -n "$mirror" ]; then sources+=("deb $key $mirror $suite main"); fi
  if [ -n "$mirror" ] && [ -n "$security" ] && [ "$suite" != testing ]; then sources+=("deb $key $security $suite-security main"); fi
  mmdebstrap --aptopt='Acquire::Languages "none"' "$@" "$suite" "$folder" "${sources[@]}"
}
