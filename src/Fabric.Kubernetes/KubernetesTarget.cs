using System.Collections.Immutable;
using System.Net;

namespace Fabric.Kubernetes;

/// <summary>The Kubernetes cluster and namespace to connect to, as given after <c>kubernetes:</c> in <c>--cluster-store</c>.</summary>
/// <param name="Kubeconfig">An absolute path; null to use the pod's service account.</param>
/// <param name="Context">The kubeconfig's context; null for its current context.</param>
public sealed record KubernetesTarget(string Namespace = KubernetesTarget.DefaultNamespace, string? Kubeconfig = null, string? Context = null)
{
    public const string DefaultNamespace = "fabric-system";

    /// <summary>Returns the API server addresses to fail over to when the configured one does not respond; null if there are none.</summary>
    public Func<CancellationToken, Task<ImmutableArray<IPEndPoint>>>? Servers { get; init; }

    /// <summary>The API connections that clients share; null if each client opens its own.</summary>
    public SharedApiConnections? Connections { get; init; }

    /// <summary>The receive buffer of each connection, which limits a response's data in flight; null for the kernel's choice.</summary>
    public int? ReceiveBufferBytes { get; init; }

    /// <summary>Formats the value for <c>--cluster-store</c>.</summary>
    public override string ToString()
    {
        var values = new List<string>();
        if (Namespace != DefaultNamespace)
            values.Add($"namespace={Uri.EscapeDataString(Namespace)}");
        if (Kubeconfig is not null)
            values.Add($"kubeconfig={Kubeconfig.Replace("%", "%25", StringComparison.Ordinal).Replace("&", "%26", StringComparison.Ordinal)}");
        if (Context is not null)
            values.Add($"context={Context.Replace("%", "%25", StringComparison.Ordinal).Replace("&", "%26", StringComparison.Ordinal)}");
        return values.Count == 0 ? "kubernetes:" : $"kubernetes:?{string.Join('&', values)}";
    }
}
