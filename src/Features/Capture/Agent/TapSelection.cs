using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Capture.Agent;

/// <summary>Identifies an interface during a capture.</summary>
/// <param name="Sandbox">The pod's network namespace; null for the node's.</param>
/// <param name="Index">Tells a node's interface from a later one of the same name.</param>
internal sealed record TapKey(SandboxRef? Sandbox, string Device, int Index = 0);

/// <summary>An interface that a plan selects.</summary>
/// <param name="Pod">NAMESPACE/NAME; null for an interface of the node.</param>
internal sealed record WantedTap(
    TapKey Key, string? Pod, ImmutableArray<IpAddress> Addresses, PacketFilter Filter, bool IsSource = false, bool IsTarget = false);

/// <summary>Chooses this node's interfaces for a plan, and the filter of each. Pure.</summary>
internal sealed class TapSelection(CapturePlan plan, NodeName node)
{
    private const string Loopback = "lo";

    /// <summary>The packets that kubectl exec carries to the user would otherwise be captured again, without end.</summary>
    private const ushort KubeletPort = 10250;

    private readonly HashSet<ushort> _ports = [.. plan.Ports];
    private readonly HashSet<IpAddress> _sources = [.. plan.Source.Addresses];
    private readonly HashSet<IpAddress>? _targets = plan.Target?.Addresses.ToHashSet();

    /// <summary>The source as the target sees it; null for any address.</summary>
    private readonly HashSet<IpAddress>? _clients = plan.ClientAliases is { } aliases ? [.. plan.Source.Addresses, .. aliases] : null;

    public bool IncludesNode => plan.IncludesUnderlay || IsSourceHost || IsTargetHost;

    private bool IsSourceHost => plan.Source.Hosts.Contains(node);

    private bool IsTargetHost => plan.Target?.Hosts.Contains(node) == true;

    /// <param name="labelsOf">Gives null for a pod whose labels are not known.</param>
    public IEnumerable<WantedTap> OfPods(NodeState state, Func<PodRef, IReadOnlyDictionary<string, string>?> labelsOf)
    {
        var ready = state.Ports.Values.Where(port => port is { Stage: PortStage.Ready, Request.Pod: not null });
        foreach (var ports in ready.GroupBy(port => (Pod: port.Request!.Pod!, port.Request.Sandbox)))
        {
            var (pod, sandbox) = ports.Key;
            ImmutableArray<IpAddress> addresses = [.. ports.SelectMany(port => port.Addresses, (_, prefix) => prefix.Address)];
            var labels = labelsOf(pod);
            var (isSource, isTarget) = (plan.Source.Pods?.Selects(pod, addresses, labels) == true, plan.Target?.Pods?.Selects(pod, addresses, labels) == true);
            if (!isSource && !isTarget)
                continue;
            var filter = new PacketFilter(PeersOf(isSource, isTarget), addresses.IsEmpty ? null : addresses.ToHashSet(), plan.Protocol, _ports)
            {
                KeepsNeighborDiscovery = true,
            };
            foreach (var device in plan.Interfaces.IsEmpty ? ports.Select(port => port.Request!.Attachment.IfName.Value) : plan.Interfaces)
            {
                // A sidecar and its application talk to each other by any of the pod's addresses.
                yield return new WantedTap(new TapKey(sandbox, device), $"{pod}", addresses, device == Loopback ? filter with { Peers = null } : filter,
                    isSource, isTarget);
            }
        }
    }

    public IEnumerable<WantedTap> OfNode(NodeState state, IReadOnlyList<Link> links)
    {
        var (peers, own) = NodeAddresses();
        var filter = new PacketFilter(peers, own, plan.Protocol, _ports)
        {
            Overlay = state.Bridge.Configured is { } bridge ? new Overlay(bridge.Overlay, bridge.OverlayPort) : null,
            MatchesTunnelEndpoints = plan.Source.Pods is null && plan.Target?.Pods is null,
            ExcludedPort = _ports.Contains(KubeletPort) ? null : KubeletPort,
        };
        var podLinks = state.Ports.Values.Select(port => port.Request?.HostInterface.Value).ToHashSet();
        var kinds = links.ToDictionary(link => link.Index, link => link.Kind);
        // With only --underlay, the names are those of the pods' interfaces.
        var keys = plan.Interfaces.IsEmpty || !(IsSourceHost || IsTargetHost || plan.Source.IsOutsideCluster())
            ? links.Where(IsDefault).Select(link => new TapKey(null, link.Name, link.Index))
            : plan.Interfaces.Select(name => new TapKey(null, name, links.FirstOrDefault(link => link.Name == name)?.Index ?? 0));
        return keys.Select(key => new WantedTap(key, null, [], filter));

        // The others only repeat packets: a tunnel device has those of the NIC again, and a bond or Linux bridge those of its ports.
        bool IsDefault(Link link) => link.IsUp && !link.Flags.HasFlag(LinkFlags.Loopback) && Tap.Supports(link) && !podLinks.Contains(link.Name)
            && link.Kind is not ("vxlan" or "geneve" or "gretap" or "ip6gretap" or "dummy")
            && kinds.GetValueOrDefault(link.MasterIndex) is not ("bond" or "bridge");
    }

    private HashSet<IpAddress>? PeersOf(bool isSource, bool isTarget)
    {
        if (_targets is null || !isTarget)
            return _targets;
        return isSource && _clients is not null ? [.. _clients, .. _targets] : _clients;
    }

    private (HashSet<IpAddress>? Peers, HashSet<IpAddress>? Own) NodeAddresses()
    {
        if (plan.Target is not { } target)
            return (IsSourceHost ? null : _sources, null);
        if (IsSourceHost || IsTargetHost)
            return (PeersOf(IsSourceHost, IsTargetHost), null);
        // An address outside the cluster is the only one that no node translates.
        return target.IsOutsideCluster() ? (_targets, null) : plan.Source.IsOutsideCluster() ? (_sources, null) : (_targets, _clients);
    }
}
