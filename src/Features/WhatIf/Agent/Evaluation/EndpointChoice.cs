using System.Collections.Immutable;
using Fabric.Services;

namespace Fabric.WhatIf.Agent;

/// <summary>Applies <see cref="ServiceRouting"/> to one client and to groups of endpoints, of which some may have no node yet.</summary>
internal sealed class EndpointChoice
{
    private readonly End _client;
    private readonly Service _service;
    private readonly ServiceConnection _connection;

    /// <summary>The node whose topology hints apply; null if it is not known.</summary>
    private readonly string? _chooser;

    private readonly string? _zone;

    public EndpointChoice(Request request, End client, Service service, FrontendKind kind, ClusterNodes nodes)
    {
        var dialledNode = kind == FrontendKind.NodePort && request.Frontend!.Address is { } address ? nodes.OwnerOf(address) : null;
        // A client that used its own node's port will use that of its next node.
        var isOnEntryNode = request.Flow.Source.Node == request.Node && (dialledNode is null || dialledNode == request.Node.Value);
        var dialled = kind switch
        {
            FrontendKind.ClusterIp => DialledAddress.ClusterIp,
            FrontendKind.NodePort => DialledAddress.NodePort,
            _ => DialledAddress.ExternalAddress,
        };
        (_client, _service) = (client, service);
        _connection = new ServiceConnection(ServiceConnection.ClientOf(isPod: client.PolicyPod is not null, isOnEntryNode), dialled);
        EntryNode = isOnEntryNode ? client.Node : dialledNode ?? request.Node.Value;
        _chooser = _connection.IsTranslatedAtClient ? client.Node : EntryNode;
        _zone = nodes.ZoneOf(_chooser);
    }

    /// <summary>See <see cref="ServiceConnection"/>; null if it is not known.</summary>
    public string? EntryNode { get; }

    public bool IsPlacementKnown(ImmutableArray<EndpointGroup> groups) => EntryNode is not null && groups.All(group => group.IsPlaced);

    /// <summary>Whether hints would apply, but depend on nodes that the scheduler has yet to choose. Every endpoint then counts as reachable.</summary>
    public bool HasUnknownHints(ImmutableArray<EndpointGroup> groups) => _service is { HasHints: true, IsHeadless: false }
        && ServiceRouting.PolicyOf(_service.InternalPolicy, _service.ExternalPolicy, _connection) == TrafficPolicy.Cluster
        && (_chooser is null || groups.Any(group => !group.IsPlaced));

    /// <returns>For each group, at most one endpoint on the entry node and one elsewhere.</returns>
    public IEnumerable<((End End, ushort Port) Endpoint, SeenSource Source)> Among(ImmutableArray<EndpointGroup> groups)
    {
        // Clients get a headless Service's endpoints from DNS, without traffic policies or hints.
        var usesHints = !_service.IsHeadless && !HasUnknownHints(groups);
        var areAllLocal = _service.IsHeadless || _connection.EntersAtEndpoint(_service.ExternalPolicy);
        var candidates =
            from endpoints in groups
            from sample in SamplesOf(endpoints)
            let traits = EndpointTraits.IsReady | (sample.IsLocal || areAllLocal ? EndpointTraits.IsLocal : 0)
                | (usesHints ? sample.End.Hints?.TraitsFor(_chooser, _zone) ?? 0 : 0)
            select new EndpointCandidate<(EndpointGroup Group, End End, bool IsLocal)>((endpoints, sample.End, sample.IsLocal), traits, AcceptsRelays: true);
        return ServiceRouting.Route(_service.InternalPolicy, _service.ExternalPolicy, _connection, [.. candidates]).Targets
            .DistinctBy(target => (target.Endpoint.Group, target.Endpoint.IsLocal))
            .Select(target => ((target.Endpoint.End, target.Endpoint.Group.Port), target.Source));
    }

    /// <summary>A few endpoints that stand for a group: on the entry node, on the node that chooses, and for each zone.</summary>
    private IEnumerable<(End End, bool IsLocal)> SamplesOf(EndpointGroup group)
    {
        // A DaemonSet has a pod on every node.
        var isEverywhere = group.Ends[0].Pod is { ControllerKind: EvaluatedKind.DaemonSet } pod && (EntryNode is null || pod.Node is null);
        var local = isEverywhere ? [group.Ends[0]] : EntryNode is null ? [] : group.On(EntryNode).OrderBy(_client.IsSamePod).Take(1);
        var remote = group.ZoneSamples.Concat(group.On(_chooser).Take(2)).Where(end => EntryNode is null || end.Node != EntryNode).OrderBy(_client.IsSamePod);
        return local.Select(end => (end, true)).Concat(remote.Select(end => (end, false)));
    }
}
