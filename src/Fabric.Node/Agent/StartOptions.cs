using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Agent;

/// <summary>Resolves the startup options from explicit values and from values detected in the cluster.</summary>
internal static class StartOptions
{
    /// <summary>
    /// On the userspace datapath, the host's packets share a socket of about 90 packets with the tunnel's. A list of many objects would overflow it.
    /// </summary>
    private const int UserspaceReceiveBufferBytes = 16 << 10;

    /// <param name="errors">Receives a message for each error. If there is any, the result is null.</param>
    /// <exception cref="AgentException">
    /// The Kubernetes API is unavailable, and starting without it would use settings that differ from the cluster's.
    /// </exception>
    public static async Task<NodeOptions?> ReadAsync(
        RawOptions raw, ICollection<string> errors, string hostName, Action<string> report, TimeProvider time, CancellationToken cancellationToken)
    {
        var steps = InstalledFeatures.Of<IStartStep>();
        var connections = new SharedApiConnections();
        var needsDetection = DetectedOptions.AutoOptionsOf(raw).Any();
        using var api = (needsDetection || steps.Any(step => step.UsesApi(raw))) && NodeOptionsParser.KubernetesOf(raw) is { } target
            ? OpenApi(ResolveTarget(target), isFromStore: raw.Text("kubernetes") == "auto", time) : null;
        var fault = needsDetection && api is not null ? await new DetectedOptions(raw, report).ApplyAsync(api, time, cancellationToken) : null;
        if (DetectedOptions.AutoOptionsOf(raw).ToList() is { Count: > 0 } undetected)
        {
            if (fault is not null)
                throw new AgentException($"the first start needs the Kubernetes API to detect {string.Join(", ", undetected)}: {fault}");
            var reason = api is null ? "that needs the Kubernetes API (--kubernetes)" : "the cluster does not publish it";
            undetected.ForEach(name => errors.Add($"{raw.Source(name)} is auto, but {reason}: set it to {ClusterCidrDetector.HintFor(name)}"));
            return null;
        }
        var onValidated = new List<Action<NodeOptions>?>();
        foreach (var step in steps)
            onValidated.Add(await step.ResolveOptionsAsync(new StartContext(raw, api, errors, report), cancellationToken));
        if (new NodeOptionsParser(raw, errors).Parse(hostName) is not { } options)
            return null;
        onValidated.ForEach(action => action?.Invoke(options));
        return options with
        {
            Kubernetes = options.Kubernetes is { } kubernetes ? ResolveTarget(kubernetes) : null,
            ClusterStore = options.ClusterStore is ClusterStoreUri.Kubernetes store
                ? new ClusterStoreUri.Kubernetes(ResolveTarget(store.Target)) : options.ClusterStore,
        };

        KubernetesTarget ResolveTarget(KubernetesTarget configured) => IStartStep.LocateApi(configured, raw, time) with
        {
            Connections = connections, ReceiveBufferBytes = DatapathTypes.IsKernel(raw.Text("datapath-type")!) ? null : UserspaceReceiveBufferBytes,
        };
    }

    /// <summary>Reads the configuration. It does not contact the server.</summary>
    /// <param name="isFromStore">Whether the API's location came from --cluster-store; used in the error message.</param>
    public static KubernetesApi OpenApi(KubernetesTarget target, bool isFromStore, TimeProvider time)
    {
        try
        {
            return KubernetesApi.Open(target, time, Random.Shared.NextDouble);
        }
        catch (KubernetesException e)
        {
            var option = isFromStore ? $"--cluster-store {target}" : $"--kubernetes {target.Kubeconfig ?? "in-cluster"}";
            throw new AgentException($"{option}: {e.Message}", e);
        }
    }
}
