# Sourced by the scripts that build images: OCI images (image-spec 1.1) of a folder, without Docker or a daemon, and what they
# are made of (SPDX 2.3). The same files give the same digest.

version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)
. scripts/target.sh

# new_image TITLE: $root is an empty root file system from here on, and $taken the machine's files that take has put there.
new_image() {
  title=$1
  work=$out/.$title-image
  root=$work/root
  taken=()
  rm -rf "$work"
  mkdir -p "$root"/{usr/bin,usr/lib,etc,tmp,run,var/lib}
  chmod 1777 "$root/tmp"
  ln -s usr/bin usr/lib "$root"
  printf 'root:x:0:0:root:/:/sbin/nologin\n' >"$root/etc/passwd"
  printf 'root:x:0:\n' >"$root/etc/group"
}

# take FILE…: copies files of $machine to where they are there.
take() {
  local file
  for file in "$@"; do
    [ -e "$machine$file" ] || { echo "image: Debian's packages have no $file (scripts/image-packages.sh)" >&2; return 1; }
    mkdir -p "$root$(dirname "$file")"
    cp -Ln "$machine$file" "$root$file"
    taken+=("$file")
  done
}

# take_busybox: a shell's basic commands, and some for troubleshooting, unless the image has them already.
take_busybox() {
  local applet
  take /usr/bin/busybox
  for applet in '[' awk cat chmod chown cp cut date df dmesg du echo env find free grep head hostname id ip kill less ln ls mkdir mount mv netstat pidof \
    ping ping6 printf ps readlink rm sed sh sleep sort stat tail tar tee test timeout top touch tr traceroute uname uniq vi watch wc xargs; do
    [ -e "$root/usr/bin/$applet" ] || ln -s busybox "$root/usr/bin/$applet"
  done
}

# write_sbom: out/TITLE-image.spdx.json from lines "KIND NAME VERSION" on standard input, the first for the image's own contents; also put
# into the image.
write_sbom() {
  local sbom=$out/$title-image.spdx.json kind name number separator=''
  {
    printf '{"spdxVersion":"SPDX-2.3","dataLicense":"CC0-1.0","SPDXID":"SPDXRef-DOCUMENT","name":"%s-%s",' "$title" "$version"
    printf '"documentNamespace":"https://fabric.cni.dev/spdx/%s-%s","creationInfo":{"created":"1970-01-01T00:00:00Z",' "$title" "$version"
    printf '"creators":["Tool: scripts/oci.sh"]},"packages":['
    while read -r kind name number; do
      printf '%s\n {"SPDXID":"SPDXRef-%s-%s","name":"%s","versionInfo":"%s","downloadLocation":"NOASSERTION"}' \
        "$separator" "$kind" "${name//[^a-zA-Z0-9.-]/-}" "$name" "$number"
      separator=,
    done
    printf '\n]}\n'
  } >"$sbom"
  mkdir -p "$root/usr/lib/fabric"
  install -m 644 "$sbom" "$root/usr/lib/fabric/$title.spdx.json"
}

# blob FILE: moves it to where the layout wants it, and prints its digest.
blob() {
  local digest
  digest=$(sha256sum "$1" | cut -d' ' -f1)
  mv "$1" "$work/layout/blobs/sha256/$digest"
  printf '%s' "$digest"
}

# write_image NAME DESCRIPTION CONFIG: $root as the one layer of out/TITLE-image.tar, or of $IMAGE_FILE. NAME is what a pod's specification calls it, and
# CONFIG the image's configuration, the inside of a JSON object: "Env":…,"Entrypoint":….
write_image() {
  local name=$1 labels layout=$work/layout file=${IMAGE_FILE:-$out/$title-image.tar} diff layer layer_size config config_size manifest manifest_size
  # A kubelet looks for a name without a registry under that of Docker Hub.
  case $name in
    */*) case ${name%%/*} in *.* | *:* | localhost) ;; *) name=docker.io/$name ;; esac ;;
    *) name=docker.io/library/$name ;;
  esac
  labels=$(printf '"org.opencontainers.image.%s":"%s",' title "$title" version "$version" revision "$(git rev-parse HEAD 2>/dev/null || true)" description "$2")
  labels=${labels%,}
  mkdir -p "$layout/blobs/sha256"
  tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime \
    -C "$root" -cf "$work/layer.tar" .
  diff=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
  gzip -n -6 "$work/layer.tar"
  layer_size=$(stat -c %s "$work/layer.tar.gz")
  layer=$(blob "$work/layer.tar.gz")
  printf '{"architecture":"%s","os":"linux","config":{%s,"Labels":{%s}},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$architecture" "$3" "$labels" "$diff" >"$work/config.json"
  config_size=$(stat -c %s "$work/config.json")
  config=$(blob "$work/config.json")
  {
    printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",'
    printf '"config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"sha256:%s","size":%s},' "$config" "$config_size"
    printf '"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar+gzip","digest":"sha256:%s","size":%s}],' "$layer" "$layer_size"
    printf '"annotations":{%s}}' "$labels"
  } >"$work/manifest.json"
  manifest_size=$(stat -c %s "$work/manifest.json")
  manifest=$(blob "$work/manifest.json")
  printf '{"imageLayoutVersion":"1.0.0"}' >"$layout/oci-layout"
  {
    printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":['
    printf '{"mediaType":"application/vnd.oci.image.manifest.v1+json","digest":"sha256:%s","size":%s,' "$manifest" "$manifest_size"
    printf '"platform":{"architecture":"%s","os":"linux"},"annotations":{"org.opencontainers.image.ref.name":"%s",' \
      "$architecture" "${name##*:}"
    printf '"io.containerd.image.name":"%s"}}]}' "$name"
  } >"$layout/index.json"
  tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -C "$layout" -cf "$file" .
  rm -rf "$work"
  printf '%s  %s  sha256:%s  %s MiB\n' "$file" "$1" "$manifest" $(($(stat -c %s "$file") >> 20))
}
