using Fabric.Kubernetes;

namespace Fabric.WhatIf;

/// <summary>The kinds that are not evaluated, and that don't decide which connections work. Any other kind might, as an operator's does.</summary>
internal static class HarmlessKinds
{
    private static readonly string[] s_groups =
    [
        "rbac.authorization.k8s.io", "storage.k8s.io", "snapshot.storage.k8s.io", "scheduling.k8s.io", "coordination.k8s.io", "autoscaling",
        "autoscaling.k8s.io", "policy", "cert-manager.io", "external-secrets.io", "bitnami.com",
    ];

    /// <summary>Their ConfigMaps configure DNS, kube-proxy and Fabric.</summary>
    private static readonly string[] s_systemNamespaces = ["kube-system", "fabric-system"];

    /// <param name="ns">The namespace of an object that specifies none.</param>
    public static bool Contains(ManifestObject manifest, string ns, bool isDeleted)
    {
        var group = manifest.Json.TextAt("apiVersion")?.Split('/') is [var name, _] ? name : "";
        return (group, manifest.Id.Kind) switch
        {
            ("", "ConfigMap") => !s_systemNamespaces.Contains(manifest.Id.Namespace ?? ns),
            ("", "Secret" or "ServiceAccount" or "PersistentVolumeClaim" or "PersistentVolume" or "LimitRange" or "ResourceQuota" or "Event") => true,
            ("monitoring.coreos.com", "ServiceMonitor" or "PodMonitor" or "PrometheusRule") => true,
            // Its deletion deletes all objects of its kind.
            ("apiextensions.k8s.io", "CustomResourceDefinition") => !isDeleted,
            _ => s_groups.Contains(group),
        };
    }
}
