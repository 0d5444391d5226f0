#!/usr/bin/env bash
# Installs the Debian packages that building, testing and the demo need, and checks the .NET SDK.
#
#   scripts/install-dependencies.sh              installs what is missing of all that the tests use; needs root only if something is
#   scripts/install-dependencies.sh GROUP…       the same of some groups only: build, nodes, etcd, containerd, bgp, tests, browser, lint (the table below)
#   scripts/install-dependencies.sh image        installs what unpacks Debian's packages for the images
#   scripts/install-dependencies.sh arm64        installs what building for arm64 needs
#   scripts/install-dependencies.sh uml          installs what building User-Mode Linux needs
#   scripts/install-dependencies.sh emulator     installs what running the programs for arm64 needs
#   scripts/install-dependencies.sh --missing …  prints the missing packages, one per line, and changes nothing
#
# No service is started: Fabric's tests run daemons of their own. Prints nothing when nothing is missing.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/step.sh

# An unprivileged user's PATH lacks the folders where half of these programs live.
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
export DEBIAN_FRONTEND=noninteractive

# group, package, then what of it is used: a program, a shared library (lib*.so.*) or a file.
needs='
build       gcc                          gcc
build       binutils                     objcopy
build       libc6-dev                    /usr/include/stdlib.h
nodes       openvswitch-switch           ovs-vswitchd
nodes       nftables                     nft
nodes       libnftables1                 libnftables.so.1
nodes       iproute2                     ip
nodes       ethtool                      ethtool
nodes       iputils-ping                 ping
nodes       curl                         curl
nodes       kmod                         modprobe
nodes       wireguard-tools              wg
nodes       util-linux-extra             pivot_root
nodes       procps                       sysctl
nodes       containernetworking-plugins  /usr/lib/cni/host-local
etcd        etcd-server                  etcd
etcd        netcat-openbsd               nc
containerd  containerd                   containerd
containerd  runc                         runc
containerd  busybox-static               /bin/busybox
bgp         frr                          /usr/lib/frr/bgpd
bgp         bird2                        bird
tests       etcd-client                  etcdctl
tests       iptables                     iptables-nft
tests       libsqlite3-0                 libsqlite3.so.0
tests       dnsmasq-base                 dnsmasq
tests       tcpdump                      tcpdump
tests       tshark                       tshark
tests       nfdump                       nfcapd
tests       fish                         fish
tests       zsh                          zsh
tests       python3                      /usr/bin/python3
lint        shellcheck                   shellcheck
browser     chromium                     chromium
browser     fonts-dejavu-core            /usr/share/fonts/truetype/dejavu/DejaVuSans.ttf
image       mmdebstrap                   mmdebstrap
image       debian-archive-keyring       /usr/share/keyrings/debian-archive-keyring.gpg
image       binutils                     readelf
arm64       gcc-aarch64-linux-gnu        aarch64-linux-gnu-gcc
arm64       libc6-dev-arm64-cross        /usr/aarch64-linux-gnu/lib/libc.a
uml         gcc                          gcc
uml         libc6-dev                    /usr/include/stdlib.h
uml         bc                           bc
uml         bison                        bison
uml         flex                         flex
uml         xz-utils                     xz
emulator    qemu-user-static             /usr/bin/qemu-aarch64-static
'
print_only=0
if [ "${1:-}" = --missing ]; then print_only=1; shift; fi
groups=("$@")
if [ $# = 0 ]; then groups=(build nodes etcd containerd bgp tests browser lint); fi
for group in "${groups[@]}"; do
  if ! grep -q "^$group " <<<"$needs"; then
    echo "install-dependencies.sh: there is no group $group, but $(awk 'NF { print $1 }' <<<"$needs" | uniq | paste -sd' ')" >&2
    exit 2
  fi
done

# grep reads to the end (no -q): ended early, it would fail ldconfig with SIGPIPE, and pipefail the whole line.
present() {
  case $1 in
    /*) [ -e "$1" ] ;;
    lib*.so*) ldconfig -p 2>/dev/null | grep "^[[:space:]]*$1 " >/dev/null ;;
    *) command -v "$1" >/dev/null 2>&1 ;;
  esac
}

missing_packages() {
  local group package thing
  while read -r group package thing; do
    if [[ " ${groups[*]} " == *" $group "* ]] && ! present "$thing"; then echo "$package"; fi
  done <<<"$needs"
}

# global.json names the oldest SDK that will do; dotnet itself judges whether one of the installed ones does.
check_sdk() {
  local wanted
  wanted=$(sed -n 's/.*"version": *"\([^"]*\)".*/\1/p' global.json)
  if ! command -v dotnet >/dev/null 2>&1; then
    echo "The .NET SDK is not installed, or dotnet is not in PATH; $wanted or a later ${wanted%.*}.x is needed." >&2
  elif ! dotnet --version >/dev/null 2>&1; then
    echo "The .NET SDK $wanted or a later ${wanted%.*}.x is needed (global.json); installed here:" >&2
    dotnet --list-sdks | sed 's/^/  /' >&2
  else
    return 0
  fi
  cat >&2 <<TEXT
Install it from https://dotnet.microsoft.com/download/dotnet/${wanted%.*}, or without root into ~/.dotnet:
  curl -fsSL https://dot.net/v1/dotnet-install.sh | bash -s -- --channel ${wanted%.*}
  export PATH="\$HOME/.dotnet:\$PATH"
TEXT
  return 1
}

policy=/usr/sbin/policy-rc.d
saved=$policy.before-fabric
mark='# Written by Fabric scripts/install-dependencies.sh for the time of an installation.'
guarding=0

# Debian starts a service when its package is installed unless policy-rc.d answers 101 (invoke-rc.d(8)). A policy that
# already says so for all of ours stays as it is.
guard_services() {
  if [ -e "$policy" ] && ! grep -qsF "$mark" "$policy"; then
    if denied openvswitch-switch && denied etcd && denied containerd && denied frr && denied bird && denied nfdump; then return; fi
    mv "$policy" "$saved"
  fi
  guarding=1
  printf '#!/bin/sh\n%s\nexit 101\n' "$mark" >"$policy"
  chmod 755 "$policy"
}

denied() {
  "$policy" "$1" start >/dev/null 2>&1
  [ $? = 101 ]
}

# Also clears up after an earlier run that was killed: the mark tells.
unguard_services() {
  if [ "$guarding" = 0 ]; then return; fi
  guarding=0
  rm -f "$policy"
  if [ -e "$saved" ]; then mv "$saved" "$policy"; fi
}

install_packages() {
  # One run at a time: apt-get update does not wait for its lock, and the first run to end would remove the other's policy.
  exec 8<"${policy%/*}"
  flock --nonblock 8 || step 'waiting for another installation' flock 8
  trap 'unguard_services; flock --unlock 8' EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM HUP
  guard_services
  # A repository that is none of ours may be unreachable; the installation itself judges.
  step 'updating the package lists' apt-get update -q || echo 'continuing with the package lists that are there'
  # All at once: each run of apt-get reads all package lists and ends with the triggers of dpkg, which takes longer than most packages.
  step "installing $*" apt-get install -q -y --no-install-recommends -o DPkg::Lock::Timeout=120 "$@" || return 1
  unguard_services
  if [ ! -d /run/systemd/system ]; then return; fi
  if [[ " $* " == *' openvswitch-switch '* ]]; then
    echo 'Open vSwitch is not running, but will start at the next boot; systemctl disable openvswitch-switch keeps it off.'
  fi
  if [[ " $* " == *' etcd-server '* ]]; then
    echo 'etcd is not running, but will start at the next boot; systemctl disable etcd keeps it off.'
  fi
  if [[ " $* " == *' containerd '* ]]; then
    echo 'containerd is not running, but will start at the next boot; systemctl disable containerd keeps it off.'
  fi
}

mapfile -t missing < <(missing_packages)
if [ "$print_only" = 1 ]; then
  if [ ${#missing[@]} -gt 0 ]; then printf '%s\n' "${missing[@]}"; fi
  exit 0
fi

if [ ${#missing[@]} -gt 0 ]; then
  if ! command -v apt-get >/dev/null 2>&1; then
    echo "Missing here, under the names of Debian's packages: ${missing[*]}" >&2
    echo 'This script installs with apt-get only; install them with your own package manager.' >&2
    exit 1
  fi
  if [ "$(id -u)" != 0 ]; then
    echo "Missing packages: ${missing[*]}" >&2
    echo 'Install them as root, with this command or with "make install-deps":' >&2
    echo "  sudo apt-get install -y --no-install-recommends ${missing[*]}" >&2
    exit 1
  fi
  # Before anybody waits for packages.
  check_sdk || exit 1
  install_packages "${missing[@]}" || exit 1
  mapfile -t missing < <(missing_packages)
  if [ ${#missing[@]} -gt 0 ]; then
    echo "These packages are installed, but what the project needs of them is still missing: ${missing[*]}" >&2
    exit 1
  fi
fi
check_sdk
