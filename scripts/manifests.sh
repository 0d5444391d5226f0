#!/usr/bin/env bash
# manifests.sh [DIR]: renders the chart into k8s/, or into a copy of it in DIR.
#
# Helm writes the kustomize base and the overlays' patches. kustomize then writes one file for each overlay: fabric.yaml for host-ovs, the default,
# and fabric-NAME.yaml for the others.
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
cd "${1:-$root/k8s}"

PATH=$("$root/scripts/install-helm.sh"):$PATH
command -v kubectl >/dev/null || PATH=$PATH:$("$root/scripts/install-kubernetes.sh")
for program in helm kubectl; do
  command -v "$program" >/dev/null || { echo "manifests: install $program, or micromamba, with which this script gets it" >&2; exit 1; }
done

# render DIR TEMPLATE [ARGUMENT…]: writes that template into DIR, with further arguments for Helm.
render() {
  local file=$1/$2 template=$2 text
  shift 2
  text=$(helm template fabric "$root/charts/fabric" --namespace fabric-system --values values/base.yaml --show-only "templates/$template" "$@")
  {
    echo "# Rendered from charts/fabric/templates/$template by make manifests: change it there."
    sed '1d; /^# Source: /d' <<<"$text" | cat --squeeze-blank
  } >"$file"
}

for template in "$root"/charts/fabric/templates/crds/*.yaml; do render base "crds/${template##*/}"; done
for template in rbac policy-roles secret configmap daemonset; do render base "$template.yaml"; done
for template in configmap daemonset; do render overlays/etcd-store "$template.yaml" --values values/etcd-store.yaml; done
for template in daemonset ovs; do render overlays/ovs-in-pod "$template.yaml" --set ovs.enabled=true; done
for template in configmap ovs; do render overlays/kind "$template.yaml" --values values/kind.yaml; done
render . uninstall.yaml --set uninstall.enabled=true
for folder in base .; do render "$folder" admission-policy.yaml --set admissionPolicy.enabled=true; done
render . flow-control.yaml --set flowControl.enabled=true
render . ovn4nfv.yaml --set crds.ovn4nfv=true

for overlay in overlays/*/; do
  name=$(basename "$overlay")
  file=fabric-$name.yaml
  if [ "$name" = host-ovs ]; then file=fabric.yaml; fi
  text=$(kubectl kustomize "$overlay")
  printf '# Rendered from charts/fabric and k8s/%s by make manifests: change it there.\n%s\n' "${overlay%/}" "$text" >"$file"
  echo "k8s/$file"
done
