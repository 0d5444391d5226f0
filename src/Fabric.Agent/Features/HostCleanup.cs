using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Agent.Features;

/// <summary>The resources that <c>fabric-node uninstall</c> removes for a feature.</summary>
public sealed record HostCleanup
{
    /// <summary>Its nftables tables, each as <c>FAMILY NAME</c>.</summary>
    public ImmutableArray<string> Tables { get; init; } = [];

    /// <summary>The link groups of its devices.</summary>
    public ImmutableArray<uint> LinkGroups { get; init; } = [];

    /// <summary>Removes its addresses, routes and routing rules, and returns a message for each. It runs before the tables are deleted.</summary>
    public Func<RouteNetlink, IEnumerable<string>> RemoveRoutes { get; init; } = _ => [];

    /// <summary>Called for each pod's port that was removed from a bridge that is not Fabric's.</summary>
    public Func<AttachmentId, Task> PortRemovedAsync { get; init; } = _ => Task.CompletedTask;

    /// <summary>Deletes the feature's files. It throws <see cref="IOException"/> if it can't yet.</summary>
    public Action RemoveFiles { get; init; } = () => { };

    /// <summary>Removed afterwards in this order, if they are empty.</summary>
    public ImmutableArray<string> Folders { get; init; } = [];

    /// <summary>Removes what the feature has written on the Node object.</summary>
    public Func<IKubernetesApi, NodeName, CancellationToken, Task> CleanNodeAsync { get; init; } = (_, _, _) => Task.CompletedTask;
}
