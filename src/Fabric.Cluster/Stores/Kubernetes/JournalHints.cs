using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>Adds hints for operators to Kubernetes API errors.</summary>
internal static class JournalHints
{
    public static string Describe(KubernetesException e, string ns) => e.Fault switch
    {
        ApiFault.NotFound => $"{e.Reason}; check that namespace {ns} exists, and install Fabric's CRDs: kubectl apply -f k8s/base/crds",
        ApiFault.Forbidden => $"{e.Reason}; if this lasts, Fabric's Role and RoleBinding are missing in namespace {ns}: kubectl apply -k k8s/base",
        ApiFault.Unauthorized => $"{e.Reason}; the service account's token or the kubeconfig's credentials are no longer valid",
        ApiFault.Invalid => $"{e.Reason}; the installed CRDs may be from another Fabric version: kubectl apply -f k8s/base/crds",
        _ => e.Reason,
    };
}
