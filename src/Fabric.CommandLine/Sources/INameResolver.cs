using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Finds what a name referred to in a time range, in the agents' records or in journals.</summary>
public interface INameResolver : IContribution
{
    /// <param name="journals">Null if the user has named no journal.</param>
    /// <param name="mayBeLive">Whether the named journal's running agent may be queried instead, as in the agent's container.</param>
    /// <param name="since">Null for an hour before the end.</param>
    /// <param name="until">Null for now, or the end of the journals.</param>
    Task<INameLookup> OpenAsync(
        string adminSocket, string[]? journals, bool mayBeLive, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken);
}

/// <summary>Looks up names in one time range.</summary>
public interface INameLookup : IDisposable
{
    /// <param name="mayBeService">Whether a name without a kind may be a Service's.</param>
    /// <param name="client">Its DNS answers decide what a DNS name means.</param>
    /// <exception cref="CommandException">Nothing had the name. <see cref="CommandException.IsNotFound"/> is then set.</exception>
    Task<NamedObject> ResolveAsync(EndpointName name, bool mayBeService = false, NamedObject? client = null);

    /// <summary>The pods that were endpoints of a Service.</summary>
    /// <exception cref="CommandException">There was no such Service. <see cref="CommandException.IsNotFound"/> is then set.</exception>
    Task<ImmutableArray<NamedInstance>> ListEndpointsAsync(EndpointName service);

    /// <param name="ns">A namespace, or <see cref="EndpointName.AnyNamespace"/>.</param>
    Task<ImmutableArray<NamedInstance>> ListPodsAsync(string ns);
}

/// <summary>What a name refers to.</summary>
/// <param name="Instances">Its pods, or its addresses if it has no pods. Those that still existed at the end of the range come first.</param>
public sealed record NamedObject(string Name, ImmutableArray<NamedInstance> Instances)
{
    /// <summary>The ports of a Service; empty for other objects.</summary>
    public ImmutableArray<(PacketProtocol Protocol, ushort Port)> Ports { get; init; } = [];
}

/// <param name="Pod">NAMESPACE/NAME; null if it is not a pod of the pod network.</param>
/// <param name="IsCurrent">Whether it still existed at the end of the range.</param>
public sealed record NamedInstance(NodeName? Node, string? Pod, ImmutableArray<IpAddress> Addresses, bool IsCurrent)
{
    /// <summary>For a node or a hostNetwork pod, the addresses from which it connects to pods.</summary>
    public ImmutableArray<IpAddress> HostSources { get; init; } = [];
}
