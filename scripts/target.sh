# Sourced by scripts/oci.sh: what image and package are built for. The first argument of the sourcing script names the architecture as Debian
# does: amd64, with this machine's own libraries, or arm64, with those of Debian's packages, unpacked below out/arm64.
#
# $out has the programs and gets the result, $triplet names the folders of libraries, and $machine is the root of the files that go into an
# image: empty for this machine. $programs_path is the PATH of the programs there.

architecture=${1:-amd64}
case $architecture in
  amd64) out=out triplet=x86_64-linux-gnu machine='' ;;
  arm64) out=out/arm64 triplet=aarch64-linux-gnu machine=$(pwd -P)/out/arm64/.debian/root ;;
  *) echo "$0: there are no programs for $architecture, but for amd64 and arm64" >&2; exit 1 ;;
esac

# An unprivileged user's PATH lacks the folders where half of the programs live.
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
programs_path=${machine:+$machine/usr/bin:$machine/usr/sbin:$machine/usr/lib/openvswitch-switch}
programs_path=${programs_path:-$PATH}

# private_apt ARGUMENT…: apt-get for the other architecture alone. It reads this machine's sources, and changes nothing on the machine.
private_apt() {
  APT_CONFIG=$machine/../apt.conf apt-get -q -y "$@" >"$machine/../apt.log" 2>&1 && ! grep '^Err:' "$machine/../apt.log" >/dev/null && return
  cat "$machine/../apt.log" >&2
  echo "Debian's packages for $architecture can't be had from this machine's sources (/etc/apt): apt-get says above why" >&2
  return 1
}

# need_packages PACKAGE…: unpacks them and what they depend on below $machine, with a dpkg database that knows which file is whose. On this
# machine they are installed already (scripts/install-dependencies.sh).
need_packages() {
  local folder=$machine/.. package name link info=$machine/var/lib/dpkg/info
  if [ -z "$machine" ]; then return; fi
  rm -rf "$machine" "$out/.debian/archives"
  mkdir -p "$info" "$machine"/usr/{bin,sbin,lib} "$out/.debian"/{lists/partial,archives/partial}
  ln -s usr/bin usr/sbin usr/lib "$machine"
  : >"$machine/var/lib/dpkg/status"
  cat >"$folder/apt.conf" <<CONFIGURATION
#clear APT::Architectures;
APT { Architecture "$architecture"; Architectures { "$architecture"; }; Install-Recommends "false"; Sandbox::User "root"; };
Dir::State "$PWD/$out/.debian"; Dir::State::status "$machine/var/lib/dpkg/status"; Dir::Cache "$PWD/$out/.debian";
CONFIGURATION
  private_apt update || return 1
  private_apt install --download-only "$@" || return 1
  for package in "$out"/.debian/archives/*.deb; do
    name=$(dpkg-deb --field "$package" Package)
    dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$machine"
    dpkg-deb --fsys-tarfile "$package" | tar -t | sed 's/^\.//; s/\/$//; s/^$/\/./' >"$info/$name.list"
    { dpkg-deb --field "$package"; printf 'Status: install ok installed\n\n'; } >>"$machine/var/lib/dpkg/status"
  done
  # Links from the root would lead to this machine's files.
  find "$machine" -type l -lname '/*' | while read -r link; do ln -sfn "$machine$(readlink "$link")" "$link"; done
}

# libraries_of FILE…: those that the programs, or libraries, are linked with, and the loader. Missing ones are left out.
libraries_of() {
  if [ -n "$machine" ]; then
    linked_with "$@"
  else
    { ldd "$@" 2>/dev/null || true; } | sed -n 's/.*=> \(\/[^ ]*\) .*/\1/p; s/^\t\(\/[^ ]*ld-linux[^ ]*\) .*/\1/p'
  fi | { grep -v "^$PWD" || true; } | sort -u
}

# What ldd would say if it could start the other architecture's loader.
linked_with() {
  local name file
  local -A seen=()
  while [ $# -gt 0 ]; do
    while read -r name; do
      if [ -n "${seen[$name]:-}" ]; then continue; fi
      seen[$name]=1
      for file in "/lib/$name" "/lib/$triplet/$name"; do
        if [ ! -e "$machine$file" ]; then continue; fi
        echo "$file"
        set -- "$@" "$machine$file"
        break
      done
    done < <(readelf --dynamic "$1" 2>/dev/null | sed -n 's/.*(NEEDED).*\[\(.*\)\]$/\1/p')
    shift
  done
}

# Lines "KIND NAME VERSION": the Debian packages that the files $taken are from.
debian_packages() {
  local file real database=$machine/var/lib/dpkg
  # Debian's files were installed under /lib before /lib became a link to /usr/lib, and dpkg knows them by that name.
  for file in "${taken[@]}"; do
    real=$(readlink -f "$machine$file")
    real=${real#"$machine"}
    printf '%s\n' "$real" "${real#/usr}"
  done | { xargs -d '\n' dpkg-query --admindir="$database" -S 2>/dev/null || true; } | sed 's/:.*//' | sort -u | while read -r package; do
    printf 'deb %s %s\n' "$package" "$(dpkg-query --admindir="$database" -W -f '${Version}\n' "$package" 2>/dev/null | head -1)"
  done
}
