using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Bgp.Agent;

/// <summary>Collects the inputs of a node's BGP configuration. Lives on the event loop.</summary>
internal sealed class BgpInputReader(BgpObjectSource objects, ServiceAddressSource services, OwnNode ownNode, NodeProjection projection,
    ClusterAssignments addresses, MembershipStatus membership, Reconciler reconciler, HostNetworkWatch hostNetwork, NodeOptions options)
{
    /// <summary>
    /// Service routes are withdrawn after an Open vSwitch outage this long. A restart is shorter, and the kernel datapath forwards meanwhile.
    /// </summary>
    private static readonly TimeSpan OvsTimeout = TimeSpan.FromSeconds(5);

    private bool _hasForwarded;
    private string? _hostReadFault;
    private (BridgeEvent.BridgeConfigured? Bridge, ImmutableArray<Cidr> Subnets) _underlay;
    private ImmutableArray<HostAddress> _hostAddresses = [];
    private bool _hasHostChanged;

    /// <summary>Why the result of <see cref="Read"/> may be stale, or null.</summary>
    public string? Fault => objects.Fault ?? _hostReadFault;

    private string? UnavailableReason =>
        membership.RemovalReason is not null ? "this node was removed from the cluster"
        : membership.IsDrained ? "this node is drained"
        : reconciler.OvsDowntime > OvsTimeout ? "Open vSwitch does not answer" : null;

    /// <returns>Null until all inputs are known. Meanwhile the speaker keeps its previous configuration.</returns>
    public BgpInputs? Read()
    {
        var state = projection.State;
        // After a boot, no route may attract traffic before the bridge has its flows.
        _hasForwarded |= reconciler.IsInSync && (options.Services != ServiceScope.All || state.ServiceProxy?.HasSynced == true);
        if (!_hasForwarded || objects.Read() is not { } objectSet || ownNode.Current is not { } node || state.Bridge.Configured is not { } bridge)
            return null;
        var needsServices = objectSet.Advertisements.Any(a => a.Kinds.Any(kind => kind.IsServiceAddress()))
            || node.Metadata.Annotations?.Keys.Any(key => key.StartsWith("kube-router.io/peer", StringComparison.Ordinal)) == true;
        var needsPools = objectSet.Advertisements.Any(a => !a.Pools.IsEmpty);
        if ((needsServices ? services.Read() : ServiceAddresses.None) is not { } serviceAddresses || needsPools && addresses.Addresses is null)
            return null;
        if ((_underlay.Bridge != bridge || _hasHostChanged) && !TryReadHost(bridge))
            return null;
        return new BgpInputs(node, bridge, _underlay.Subnets, !state.PodCidrs.IsEmpty, objectSet, serviceAddresses, state.EgressIps, addresses.Addresses,
            UnavailableReason, _hostAddresses) { Prefixes = state.Prefixes };
    }

    /// <summary>Whether <see cref="Read"/> would differ from an earlier result in a way that <see cref="RunAsync"/> may not report.</summary>
    public bool HasUnsignalledChange(BgpInputs earlier) => earlier.UnavailableReason != UnavailableReason;

    /// <param name="changed">Called whenever the result of <see cref="Read"/> may have changed.</param>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        projection.Changed += changed;
        hostNetwork.Changed += HostChanged;
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                objects.Changed.SubscribeAsync(changed, token), ownNode.Changed.SubscribeAsync(changed, token),
                addresses.Changes.SubscribeAsync(changed, token),
                objects.RunAsync(token), services.RunAsync(changed, token),
            ], cancellationToken);
        }
        finally
        {
            projection.Changed -= changed;
            hostNetwork.Changed -= HostChanged;
        }

        void HostChanged()
        {
            _hasHostChanged = true;
            changed();
        }
    }

    private bool TryReadHost(BridgeEvent.BridgeConfigured bridge)
    {
        try
        {
            if (_underlay.Bridge != bridge)
                _underlay = (bridge, ConnectedSubnets.FindContaining(bridge.Vteps));
            // Reuse an unchanged array, so that it triggers no new plan.
            if (HostAddress.ReadAll() is var found && !found.SequenceEqual(_hostAddresses))
                _hostAddresses = found;
            (_hasHostChanged, _hostReadFault) = (false, null);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            _hasHostChanged = true;
            _hostReadFault = $"the host's routes can't be read, so BGP stays as it is: {e.Message}";
        }
        return _hostReadFault is null;
    }
}
