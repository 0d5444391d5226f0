#!/usr/bin/env bash
# Builds out/fabric-node_VERSION_ARCHITECTURE.deb, a Debian package of what is in out/, with the .NET runtime. The same files give the same
# package. DEBFULLNAME and DEBEMAIL say who maintains it, as for Debian's own tools. "scripts/package.sh arm64" does the same in out/arm64.
#
# It isn't named fabric, because Debian has another package of this name.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/oci.sh
. scripts/programs.sh

work=$out/.package
root=$work/root
documents=$root/usr/share/doc/fabric-node
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
maintainer="${DEBFULLNAME:-Fabric} <${DEBEMAIL:-root@localhost}>"

# help_of COMMAND…: what its --help prints. Programs for another architecture don't start here; their code for the .NET runtime does.
help_of() {
  local built=("$out/.build/bin"/*/*/"$1.dll")
  if [ "$1" = fabric-node ]; then built=(src/Fabric.Node/bin/Release/net10.0/linux-x64/fabric-node.dll); fi
  if [ "$architecture" != amd64 ]; then dotnet "${built[0]}" "${@:2}" --help; else "$root/usr/lib/fabric/$1" "${@:2}" --help; fi
}

# commands_of COMMAND…: its subcommands, one a line. fabric lists its own in groups, each with a heading.
commands_of() {
  help_of "$@" | awk '/^[A-Z]/ { on = !/^(Description|Usage|Arguments|Options|Examples?):/ } on && /^  [^ ]/ { print $1 }'
}

# manual SECTION PARENT COMMAND…: the manual page of a command and those of its subcommands, from what their --help prints.
manual() {
  local section=$1 pages=$2 name command commands folder=$root/usr/share/man/man$1
  shift 2
  name=$(IFS=-; echo "$*")
  mapfile -t commands < <(commands_of "$@")
  for command in "${commands[@]}"; do
    # "fabric node" would have the page of the agent's name.
    if [ "$name-$command" = fabric-node ]; then
      for command in $(commands_of fabric node); do
        pages+=",fabric-node-$command(1)"
        manual 1 'fabric(1)' fabric node "$command"
      done
    else
      pages+=",$name-$command($section)"
      manual "$section" "$name($section)" "$@" "$command"
    fi
  done
  mkdir -p "$folder"
  help_of "$@" |
    awk -f packaging/man.awk -v name="$name" -v section="$section" -v version="$version" -v pages="$pages" >"$folder/$name.$section"
}

rm -rf "$work"
mkdir -p "$documents" "$root"/{DEBIAN,etc/fabric,lib/systemd/system,usr/bin,usr/sbin,usr/lib/cni,usr/share/{bash-completion/completions,fish/vendor_completions.d,zsh/vendor-completions}}
install_programs "$root"
ln -s ../lib/fabric/fabric-node "$root/usr/sbin/fabric-node"
ln -s ../lib/fabric/fabric "$root/usr/bin/fabric"
ln -s fabric "$root/usr/bin/kubectl-fabric"
ln -s ../fabric/fabric-cni "$root/usr/lib/cni/fabric-cni"
install -m 755 packaging/kubectl_complete-fabric "$root/usr/bin/"
install -m 644 packaging/fabric.yaml "$root/etc/fabric/"
install -m 644 packaging/fabric-{node,frr}.service "$root/lib/systemd/system/"
install -m 755 packaging/fabric-frr "$root/usr/lib/fabric/"
install -D -m 644 packaging/frr.apparmor "$root/etc/apparmor.d/abstractions/frr.d/fabric"
install -m 644 packaging/completion.bash "$root/usr/share/bash-completion/completions/fabric"
ln -s fabric "$root/usr/share/bash-completion/completions/fabric-node"
install -m 644 packaging/completion.fish "$root/usr/share/fish/vendor_completions.d/fabric.fish"
ln -s fabric.fish "$root/usr/share/fish/vendor_completions.d/fabric-node.fish"
install -m 644 packaging/completion.zsh "$root/usr/share/zsh/vendor-completions/_fabric"

# The build of the native agent leaves no code that runs on this machine.
if [ "$architecture" != amd64 ]; then dotnet build src/Fabric.Node -c Release -v q --nologo -clp:ErrorsOnly >&2; fi
manual 1 'fabric-node(8)' fabric
manual 8 'fabric(1)' fabric-node
gzip -n -9 "$root"/usr/share/man/man*/*
ln -s fabric.1.gz "$root/usr/share/man/man1/kubectl-fabric.1.gz"
ln -s fabric.1.gz "$root/usr/share/man/man1/kubectl_complete-fabric.1.gz"

gzip -n -9 <CHANGELOG.md >"$documents/changelog.gz"
printf 'fabric-node (%s) unstable; urgency=medium\n\n  * changelog.gz says what is new.\n\n -- %s  %s\n' \
  "$version-1" "$maintainer" "$(date -uRd "@$SOURCE_DATE_EPOCH")" | gzip -n -9 >"$documents/changelog.Debian.gz"
dotnet=$(dotnet_folder)
{ cat packaging/copyright; sed 's/^$/./; s/^/ /' "$dotnet/LICENSE.txt"; } >"$documents/copyright"
gzip -n -9 <"$dotnet/ThirdPartyNotices.txt" >"$documents/dotnet-notices.txt.gz"

# The packages of the libraries that the programs are linked with. packaging/control has those that they load by name.
mapfile -t taken < <(libraries_of "$root"/usr/lib/fabric/{fabric-node,fabric,fabric-ui,fabric-history} "$runtime"/*.so)
depends=$(debian_packages | cut -d' ' -f2 | paste -sd, | sed 's/,/, /g')
sed -e "s/@VERSION@/$version-1/; s/@ARCHITECTURE@/$architecture/; s/@MAINTAINER@/$maintainer/; s/@DEPENDS@/$depends/" \
  -e "s/@SIZE@/$(du -sk --exclude=DEBIAN "$root" | cut -f1)/" packaging/control >"$root/DEBIAN/control"
printf '%s\n' /etc/apparmor.d/abstractions/frr.d/fabric /etc/fabric/fabric.yaml >"$root/DEBIAN/conffiles"
install -m 755 packaging/{postinst,prerm,postrm} "$root/DEBIAN/"
(cd "$root" && find . -type f -not -path './DEBIAN/*' -printf '%P\0' | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
chmod -R u=rwX,go=rX "$root"
# Libraries are no programs, and the options may have a password for etcd.
find "$root/usr/lib/fabric/dotnet" -type f -exec chmod 644 {} +
chmod 640 "$root/etc/fabric/fabric.yaml"

file=$out/fabric-node_$version-1_$architecture.deb
dpkg-deb --root-owner-group -Zxz --build "$root" "$file" >/dev/null
rm -rf "$work"
printf '%s  %s MiB\n' "$file" $(($(stat -c %s "$file") >> 20))
