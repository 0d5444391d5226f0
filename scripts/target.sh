# Sourced by scripts/oci.sh: what image and package are built for. The first argument of the sourcing script names the architecture as Debian
# does. Libraries and other projects' programs are those of Debian 13, whatever this machine runs.
#
# $out has the programs and gets the result, $triplet names the folders of libraries, and $machine is the root of Debian's unpacked packages.

architecture=${1:-amd64}
case $architecture in
  amd64) out=out triplet=x86_64-linux-gnu ;;
  arm64) out=out/arm64 triplet=aarch64-linux-gnu ;;
  *) echo "$0: there are no programs for $architecture, but for amd64 and arm64" >&2; exit 1 ;;
esac

machine=$(scripts/image-packages.sh "$architecture" "$out/.debian")

# libraries_of FILE…: those that the programs, or libraries, are linked with, and the loader. Missing ones are left out.
libraries_of() { linked_with "$@" | sort -u; }

# What ldd would say if it ran in $machine.
linked_with() {
  local name file
  local -A seen=()
  while [ $# -gt 0 ]; do
    while read -r name; do
      if [ -n "${seen[$name]:-}" ]; then continue; fi
      seen[$name]=1
      for file in "$name" "/lib/$triplet/$name" "/lib/$triplet/frr/$name"; do
        if [[ $file != /* ]] || [ ! -e "$machine$file" ]; then continue; fi
        echo "$file"
        set -- "$@" "$machine$file"
        break
      done
    done < <(LC_ALL=C readelf --dynamic --program-headers "$1" 2>/dev/null | sed -n 's/.*(NEEDED).*\[\(.*\)\]$/\1/p; s/.*program interpreter: \(.*\)\]$/\1/p')
    shift
  done
}

# Lines "deb NAME VERSION": the Debian packages that the files $taken are from.
debian_packages() {
  local file
  for file in "${taken[@]}"; do realpath --relative-to="$machine" "$machine$file"; done |
    awk 'NR == FNR { taken["./" $0]; next } $3 in taken { print "deb", $1, $2 }' - "$machine/files" | sort -u
}
