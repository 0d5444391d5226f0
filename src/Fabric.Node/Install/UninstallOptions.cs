using System.Net;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Install;

/// <summary>What <c>fabric-node uninstall</c> derives from the agent's options.</summary>
/// <remarks>Only the options that it uses are checked, so a mistake that kept the agent from starting rarely keeps it from being removed.</remarks>
/// <param name="NodeObject">The Node object to clean; null outside Kubernetes.</param>
/// <param name="ProbeAddress">Where the readiness probe is served; null for nowhere.</param>
internal sealed record UninstallOptions((KubernetesTarget Api, NodeName Name)? NodeObject, IPEndPoint? ProbeAddress)
{
    public const string ProbeOption = "health-address";

    /// <summary>Reports invalid values to <paramref name="values"/>. The result is then unusable.</summary>
    /// <param name="hostName">The node's name if the options do not give one.</param>
    public static UninstallOptions Parse(OptionValues values, string hostName, bool stays)
    {
        var ovsDb = values.Raw.Text("ovs-db")!;
        if (!ovsDb.StartsWith("unix:/", StringComparison.Ordinal))
            values.Fail("ovs-db", $"'{ovsDb}' must be unix: and the absolute path of a socket");
        // A feature would take a mistyped value for off, and leave its resources.
        foreach (var spec in NodeOptionSpecs.All.Where(spec => spec is { IsForUninstall: true, Value: "on|off" }))
            values.IsOn(spec.Name);
        var hasProbe = stays && !values.Raw.IsDefault(ProbeOption);
        return new UninstallOptions(
            FindApi(values) is { } api ? (api, values.NodeName(hostName)) : null, hasProbe ? values.ListenAddress(ProbeOption) : null);
    }

    /// <remarks>Unlike for the agent, off is allowed with a store in Kubernetes: the cluster may be gone.</remarks>
    private static KubernetesTarget? FindApi(OptionValues values) => values.Raw.Text("kubernetes") switch
    {
        "off" => null,
        "auto" => (values.ClusterStore() as ClusterStoreUri.Kubernetes)?.Target,
        "in-cluster" => new KubernetesTarget(),
        var path => new KubernetesTarget(Kubeconfig: path),
    };
}
