#!/usr/bin/env bash
# Builds out/fabric-image.tar, an OCI image of what is in out/: the agent, the CNI binary and the command, with the .NET runtime and the
# libraries and CA certificates that they load, and nothing else: no shell, no package manager. Beside it: out/fabric-image.spdx.json, its SBOM.
# "scripts/image.sh arm64" does the same in out/arm64.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/oci.sh
. scripts/programs.sh

new_image fabric
install_programs "$root"
for program in fabric fabric-node fabric-history; do ln -s "../lib/fabric/$program" "$root/usr/bin/$program"; done

# What the programs load by name (TLS, nftables, iptables-legacy), and what all are linked with. SQLite is in the programs.
libraries=/usr/lib/$triplet
take "$libraries"/{libssl.so.3,libcrypto.so.3,libnftables.so.1,libip4tc.so.2,libip6tc.so.2}
mapfile -t needed < <(libraries_of "$root"/usr/lib/fabric/fabric-{node,ui} "$runtime"/*.so "${taken[@]/#/$machine}")
take "${needed[@]}"

# The public certificate authorities, where Debian's OpenSSL looks for them.
authorities=("$machine"/usr/share/ca-certificates/mozilla/*.crt)
mkdir -p "$root"/{etc/ssl/certs,usr/lib/ssl}
awk 1 "${authorities[@]}" >"$root/etc/ssl/certs/ca-certificates.crt"
ln -s /etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"
ln -s /etc/ssl/certs "$root/usr/lib/ssl/certs"
taken+=("${authorities[0]#"$machine"}")

assets=(src/Fabric.{Node,Cli,Ui,HistoryServer}/obj/project.assets.json)
if [ "$architecture" != amd64 ]; then assets=("$out"/.build/obj/Fabric.{Node,Cli,Ui,HistoryServer}/project.assets.json); fi
{
  printf 'fabric fabric %s\ndotnet aspnetcore-runtime %s\n' "$version" "$framework"
  debian_packages
  # The NuGet packages that are compiled into the programs, as the last build resolved them.
  sed -n 's/^ \{4\}"\([A-Za-z0-9._]*\)\/\([0-9][^"]*\)": {$/nuget \1 \2/p' "${assets[@]}" |
    grep -v '^nuget Fabric\.' | sort -u
} | write_sbom

environment='"PATH=/usr/bin","DOTNET_BUNDLE_EXTRACT_BASE_DIR=/tmp"'
write_image "${IMAGE:-fabric:dev}" 'The agent, the CNI plugin and the command of Fabric, a Kubernetes network fabric on Open vSwitch' \
  "\"Env\":[$environment],\"Entrypoint\":[\"/usr/lib/fabric/fabric-node\"]"
