# shellcheck shell=bash
# Sourced by the scripts that install programs from conda-forge into the user's cache.

# conda_prefix NAME: prints the folder of that installation.
conda_prefix() { echo "${XDG_CACHE_HOME:-$HOME/.cache}/fabric/$1"; }

# conda_installed NAME
conda_installed() { [ -e "$(conda_prefix "$1")/.complete" ]; }

# conda_install NAME PACKAGE…: installs the packages unless they are there. Progress goes to standard error.
conda_install() {
  local name=$1 prefix
  shift
  prefix=$(conda_prefix "$name")
  mkdir -p "$(dirname "$prefix")"
  (
    # Checkouts share the cache, and one of them may be installing right now.
    flock 9
    if conda_installed "$name"; then exit 0; fi
    rm -rf "$prefix"
    step "installing $* into $prefix" micromamba create --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2 || exit 1
    touch "$prefix/.complete"
  ) 9>"$prefix.lock"
}

# conda_program NAME PACKAGE PATH: prints PATH within that installation, which it makes first. Without micromamba it prints nothing, and fails if CI=true.
conda_program() {
  if ! conda_installed "$1"; then
    if ! command -v micromamba >/dev/null; then
      echo "micromamba is not in PATH, so $2 can't be installed." >&2
      [ "${CI:-}" != true ]
      return
    fi
    conda_install "$1" "$2"
  fi
  echo "$(conda_prefix "$1")/$3"
}
