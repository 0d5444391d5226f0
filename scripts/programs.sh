# Sourced by scripts/image.sh and scripts/package.sh: the programs with the .NET runtime that they run on, as they are installed.

# install_programs ROOT: the programs in ROOT/usr/lib/fabric, and in its folder dotnet, where they look first, the runtime. $framework is the
# runtime's version from here on, and $runtime the folder of its libraries.
install_programs() {
  local folder=$1/usr/lib/fabric
  mkdir -p "$folder"
  install -m 755 "$out"/{fabric-node,fabric-cni,fabric,fabric-ui,fabric-history} "$folder/"
  if [ "$architecture" = amd64 ]; then install_own_runtime "$folder/dotnet"; else install_other_runtime "$folder/dotnet"; fi
  runtime=$folder/dotnet/shared/Microsoft.NETCore.App/$framework
}

# The folder of the SDK, as dotnet itself tells it: what PATH has may be a script that starts it.
dotnet_folder() {
  dotnet --list-runtimes | sed -n 's|^Microsoft.AspNetCore.App 10\..* \[\(.*\)/shared/Microsoft.AspNetCore.App\]$|\1|p' | tail -1
}

install_own_runtime() {
  local dotnet part
  dotnet=$(dotnet_folder)
  framework=$(dotnet --list-runtimes | sed -n 's/^Microsoft.AspNetCore.App \(10\.[^ ]*\) .*/\1/p' | sort -V | tail -1)
  [ -n "$framework" ] || { echo "there is no ASP.NET Core 10 runtime to install with the programs (dotnet --list-runtimes)" >&2; return 1; }
  for part in "host/fxr/$framework" "shared/Microsoft.NETCore.App/$framework" "shared/Microsoft.AspNetCore.App/$framework"; do
    mkdir -p "$1/$(dirname "$part")"
    cp -r "$dotnet/$part" "$1/$part"
  done
}

# The SDK has the runtime of its own machine only. That of another one is in the NuGet packages that the web UI was compiled against.
install_other_runtime() {
  local assets=$out/.build/obj/Fabric.Ui/project.assets.json packages name pack folder
  packages=$(sed -n '/"packageFolders"/{n;s/^ *"\(.*\)": {}.*/\1/p}' "$assets")
  framework=$(sed -n "/\"Microsoft.AspNetCore.App.Runtime.linux-$architecture\"/{n;s/.*\\[\\([^,]*\\),.*/\\1/p;q}" "$assets")
  for name in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    pack=${name,,}.runtime.linux-$architecture
    pack=$packages$pack/$framework/runtimes/linux-$architecture
    folder=$1/shared/$name/$framework
    mkdir -p "$folder"
    cp "$pack"/lib/net*/* "$folder/"
    if [ -d "$pack/native" ]; then cp "$pack"/native/* "$folder/"; fi
  done
  mkdir -p "$1/host/fxr/$framework"
  mv "$1/shared/Microsoft.NETCore.App/$framework/libhostfxr.so" "$1/host/fxr/$framework/"
}
