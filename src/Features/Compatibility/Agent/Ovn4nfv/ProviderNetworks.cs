using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Compatibility.Agent;

/// <summary>Attaches this node's interfaces to the networks of ProviderNetwork objects, and releases them when the objects are deleted.</summary>
/// <remarks>
/// Lives on the event loop. An attached interface is its network's uplink. Uplinks are journalled, so a node that starts without the API server forwards as
/// before. An interface is released only after the flows that refer to its port number are gone, because another interface may reuse the number.
/// </remarks>
public sealed class ProviderNetworks : IAgentPart, INetworkUplinks
{
    /// <summary>How soon a deleted port is restored.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>Without provider networks, a pass only looks for ports that an earlier agent has left.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(10), UplinkTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan FirstListTimeout = TimeSpan.FromSeconds(15);

    private static readonly Ovn4nfvKind s_kind = Ovn4nfvKind.All.Single(k => k.Resource.Kind == "ProviderNetwork");

    private readonly OwnNode _ownNode;
    private readonly NodeName _node;
    private readonly NodeProjection _projection;
    private readonly IEntityHost _host;
    private readonly Reconciler _reconciler;
    private readonly UplinkPorts _ports;
    private readonly TimeProvider _time;
    private readonly long _createdAt;
    private readonly ILogger _log;
    private readonly Informer<Ovn4nfvObject, Ovn4nfvObject> _objects;
    private readonly Ovn4nfvWrites _writes;
    private readonly ObjectWriter _events;
    private readonly WorkQueue _queue;
    private readonly ChangeSignal _passEnded = new();

    /// <summary>The journal position at which each interface was first found unused.</summary>
    private readonly Dictionary<InterfaceName, long> _unusedSince = [];

    /// <summary>The VLAN interfaces that the agent created, including those from before a restart.</summary>
    private readonly HashSet<InterfaceName> _createdVlans = [.. VlanInterfaces.List()];
    private ImmutableSortedDictionary<Vni, NetworkUplink> _uplinks = ImmutableSortedDictionary<Vni, NetworkUplink>.Empty;

    /// <summary>The networks whose objects the last complete pass has seen, whether or not it could attach their interfaces.</summary>
    private HashSet<Vni> _reconciled = [];

    public ProviderNetworks(IKubernetesApi api, OwnNode ownNode, NodeName node, NodeProjection projection, IEntityHost host, Reconciler reconciler,
        UplinkPorts ports, WorkQueues queues, ILogger<ProviderNetworks> log)
    {
        var time = queues.Time;
        (_ownNode, _node, _projection, _host, _reconciler, _ports, _time, _log) = (ownNode, node, projection, host, reconciler, ports, time, log);
        _createdAt = time.GetTimestamp();
        // No logger: the leader reports watch failures for all nodes, and a cluster that never had ovn4nfv lacks the CRD.
        _objects =
            new Informer<Ovn4nfvObject, Ovn4nfvObject>(api, s_kind.Resource, ObjectQuery.All, o => o, time, NullLogger.Instance) { ListsFromCache = true };
        _writes = new Ovn4nfvWrites(s_kind, node, time);
        _events = new ObjectWriter(api, queues, "events", "the Event on a ProviderNetwork can't be written", log);
        _queue = queues.Create(new WorkQueueOptions("provider-networks")
        {
            Problem = "the interfaces of provider networks can't be reconciled", Applies = "provider networks", MaxBackoff = PollInterval,
        }, log);
    }

    public NetworkUplink? UplinkOf(Vni network) => _uplinks.GetValueOrDefault(network);

    public async Task<string?> WaitForUplinkAsync(NetworkName network, CancellationToken cancellationToken)
    {
        await _passEnded.UntilAsync(() => !IsStarting() && WhyPending(network) is null, UplinkTimeout, _time, cancellationToken);
        return WhyPending(network);

        // Wait for the first list of objects only shortly after startup, so that an API server that hangs does not delay every pod.
        bool IsStarting() => _objects is { HasSynced: false, Fault: null } && _time.GetElapsedTime(_createdAt) < FirstListTimeout;
    }

    /// <summary>Watches the objects until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var networks = _projection.State.Networks;
        void WakeIfChanged()
        {
            if (!ReferenceEquals(networks, _projection.State.Networks))
                _queue.Retry();
        }
        _projection.Changed += WakeIfChanged;
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                _objects.RunAsync(token), _objects.Changed.SubscribeAsync(_queue.Retry, token), _ownNode.Changed.SubscribeAsync(_queue.Retry, token),
                _events.RunAsync(token), _queue.RunAsync(RunPassAsync, token),
            ], cancellationToken);
        }
        finally
        {
            _projection.Changed -= WakeIfChanged;
        }

        async ValueTask<WorkResult> RunPassAsync(CancellationToken stopping)
        {
            networks = _projection.State.Networks;
            // Keep the current state while the API server is unavailable.
            var result = _objects.HasSynced && _ownNode.Current is { } ownNode ? await ReconcileAsync(ownNode, stopping) : WorkResult.Done;
            _passEnded.Raise();
            return result;
        }
    }

    /// <returns>Why the network does not have its uplink yet; null if it has one, or will get none.</returns>
    private string? WhyPending(NetworkName network)
    {
        if (_projection.State.Networks.GetValueOrDefault(network) is not { Uplink: null } joined)
            return null;
        if (_reconciled.Contains(joined.Vni))
            return _uplinks.ContainsKey(joined.Vni) ? "its port is not in the journal. If this continues, run fabric status on this node" : null;
        if (_objects.Objects.Values.FirstOrDefault(o => Defines(o, joined) && TryReadInterface(o) is not null) is not { } stored)
            return null;
        return Ovn4nfvKind.VniOf(stored) is null
            ? $"ProviderNetwork {ObjectKey.Of(stored)} has no VNI. If this continues, check the API server and that fabric members shows a leader"
            : $"ProviderNetwork {ObjectKey.Of(stored)} is not applied on this node. If this continues, check Open vSwitch and the agent's log";
    }

    /// <summary>A network can be joined before the leader has written its VNI to the object. Until then, only the name identifies it.</summary>
    private static bool Defines(Ovn4nfvObject stored, NetworkEvent.NetworkJoined network) => Ovn4nfvKind.VniOf(stored) is { } vni
        ? vni == network.Vni
        : stored.Status?.State is null or "Created" && stored.Metadata.Name == network.Network.Value;

    private async Task<WorkResult> ReconcileAsync(NodeObject ownNode, CancellationToken cancellationToken)
    {
        try
        {
            await AttachUplinksAsync(ownNode, cancellationToken);
            await JournalUplinksAsync();
            await ReleaseUnusedAsync(cancellationToken);
            var isIdle = _objects.Objects.IsEmpty && _unusedSince.Count == 0 && _reconciler.IsInSync
                && _projection.State.Networks.Values.All(n => n.Uplink is null);
            return WorkResult.RequeueAfter(isIdle ? IdleInterval : PollInterval);
        }
        catch (Exception e) when (e is SwitchException or NetlinkException)
        {
            // An Open vSwitch outage is reported elsewhere.
            return e is SwitchException { IsTransient: true } ? WorkResult.RequeueAfter(PollInterval) : WorkResult.FailedIf(e.Message);
        }
    }

    private async Task AttachUplinksAsync(NodeObject ownNode, CancellationToken cancellationToken)
    {
        var uplinks = ImmutableSortedDictionary.CreateBuilder<Vni, NetworkUplink>();
        var objects = _objects.Objects.Values.OrderBy(Ovn4nfvKind.VniOf).ToList();
        foreach (var stored in objects)
        {
            if (Ovn4nfvKind.VniOf(stored) is not { } vni || TryReadInterface(stored) is not { } desired || !desired.MatchesNode(ownNode.Metadata.Labels))
                continue;
            var (name, vlan) = desired.LogicalName is { } logical && UplinkPorts.Exists(logical) ? (logical, null) : (desired.Name, desired.VlanId);
            if (desired.IsOptional && !UplinkPorts.Exists(name))
                continue;
            string? fault = null;
            if (vlan is { } id && UplinkPorts.AddressOf(name) is { } address)
            {
                fault = CreateVlan(desired.LogicalName!.Value, name, id, address);
                (name, vlan) = (desired.LogicalName.Value, null);
            }
            fault ??= uplinks.Values.Any(u => u.Interface == name && u.VlanId == vlan)
                ? $"{name}{(vlan is null ? "" : $" with VLAN {vlan}")} is already attached to another network"
                : await AddAsync(name, cancellationToken);
            if (fault is null)
                uplinks[vni] = new NetworkUplink(name, _ports.Read()[name], vlan);
            else
                _events.Set(_writes.Warning(stored, "InterfaceNotJoined", $"node {_node}: {fault}"));
        }
        _events.Prune();
        _uplinks = uplinks.ToImmutable();
        _reconciled = [.. objects.Select(Ovn4nfvKind.VniOf).OfType<Vni>()];
    }

    /// <summary>Creates a VLAN interface, as ovn4nfv always does. The parent interface keeps the node's own address.</summary>
    /// <returns>The error; null on success.</returns>
    private string? CreateVlan(InterfaceName name, InterfaceName parent, ushort vlan, IpAddress nodeAddress)
    {
        if (VlanInterfaces.Create(name, parent, vlan) is { } error)
        {
            return $"{parent} has the node's own address {nodeAddress}, so these pods need the VLAN interface {name} on it, "
                + $"and the kernel can't create it: {error}";
        }
        _createdVlans.Add(name);
        _log.LogInformation("VLAN interface {Interface} created on {Parent}, which has the node's own address {Address}", name, parent, nodeAddress);
        return null;
    }

    /// <returns>Why the interface can't be a port of the bridge; null if it is one.</returns>
    private async Task<string?> AddAsync(InterfaceName name, CancellationToken cancellationToken)
    {
        if (_ports.Validate(name) is { } fault)
            return fault;
        if (_ports.Read().ContainsKey(name))
            return null;
        try
        {
            await _ports.AddAsync(name, _projection.State.Networks.Values.Select(n => n.Uplink?.OfPort).OfType<OfPort>(), cancellationToken);
            _log.LogInformation("interface {Interface} is connected to its provider networks", name);
            return null;
        }
        catch (SwitchException e) when (!e.IsTransient)
        {
            await _ports.RemoveAsync(name, cancellationToken);
            return e.Message;
        }
    }

    private static ProviderInterface? TryReadInterface(Ovn4nfvObject stored)
    {
        try
        {
            return ProviderInterface.Read(stored.Spec ?? new Ovn4nfvSpec());
        }
        catch (FormatException)
        {
            // The object's status reports the error.
            return null;
        }
    }

    private async Task JournalUplinksAsync()
    {
        foreach (var joined in _projection.State.Networks.Values)
        {
            var uplink = UplinkOf(joined.Vni);
            if (joined.Uplink == uplink || _projection.State.UnconfirmedNetworks.Contains(joined.Network))
                continue;
            await _host.AskAsync(
                NodeNetworks.Id(_node), new NodeNetworks.Command.SetUplink(joined.Network, uplink), new AskContext(CorrelationId.None, AskTimeout));
        }
    }

    private async Task ReleaseUnusedAsync(CancellationToken cancellationToken)
    {
        var used = _uplinks.Values.Select(u => u.Interface)
            .Concat(_projection.State.Networks.Values.Select(n => n.Uplink?.Interface).OfType<InterfaceName>()).ToHashSet();
        foreach (var name in _unusedSince.Keys.Where(used.Contains).ToArray())
            _unusedSince.Remove(name);
        foreach (var name in _ports.Read().Keys.Union(_createdVlans).Where(n => !used.Contains(n)).ToArray())
        {
            if (!_unusedSince.TryGetValue(name, out var since))
                _unusedSince[name] = since = _projection.State.Ordering;
            if (!_reconciler.IsInSync || _reconciler.ReconciledOrdering < since)
                continue;
            await _ports.RemoveAsync(name, cancellationToken);
            VlanInterfaces.Delete(name);
            _unusedSince.Remove(name);
            _log.LogInformation("interface {Interface} is no longer used by provider networks, and was {Outcome}",
                name, _createdVlans.Remove(name) ? "deleted" : "returned to the host");
        }
    }
}
