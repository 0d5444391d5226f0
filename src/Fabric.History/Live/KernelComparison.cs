using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Compares a node's desired state with the kernel: pod links and addresses, and the gateway device.</summary>
public static class KernelComparison
{
    public static IEnumerable<Difference> Compare(NodeState state, LiveKernel live) =>
        [.. state.Ports.Where(p => p.Value.Stage == PortStage.Ready).SelectMany(p => ComparePod(p.Key, p.Value, live)),
            .. state.Bridge.Configured is { } bridge ? CompareGateway(bridge, state.ProxyScope, live.Gateway) : []];

    private static IEnumerable<Difference> ComparePod(AttachmentId attachment, PortState port, LiveKernel live)
    {
        var stream = Port.Id(attachment);
        var ready = new EventReference.Event(stream, "attachment-ready");
        var subject = port.Request!.Pod is { } pod ? $"{pod} {attachment.IfName}" : attachment.ToString();
        var function = port.Request.UserBridge?.Function;
        var linkKind = function is null ? "veth" : "representor";
        if (!live.Links.TryGetValue(attachment, out var link))
            yield return new Difference($"{linkKind} gone", subject, port.Request.HostInterface.Value, null, ready);
        else if (link.Name != port.Request.HostInterface)
            yield return new Difference($"{linkKind} renamed", subject, port.Request.HostInterface.Value, link.Name.Value, ready);
        else if (!link.IsUp)
            yield return new Difference($"{linkKind} down", subject, $"{link.Name} up", "down", ready);
        if (link is not null && link.MtuBytes != port.Request.MtuBytes)
            yield return new Difference("wrong MTU", subject, $"{port.Request.MtuBytes}", $"{link.MtuBytes} on {link.Name}", ready);
        if (link is { ReachesHostStack: true } && port.Request.UserBridge is not { IsUserspace: false })
            yield return new Difference("the node answers for the bridge", subject, $"chain drop-{link.Name} of table netdev fabric", null, ready);
        // A virtual function without a netdev has a userspace driver in the pod, so there is no kernel interface to check.
        if (function is { NetDevice: null } || !live.Pods.TryGetValue(attachment, out var actual))
            yield break;
        if (actual is null)
        {
            yield return new Difference("pod's interface gone", subject, attachment.IfName.Value, null, ready);
            yield break;
        }
        if (actual.MtuBytes != port.Request.MtuBytes)
        {
            yield return new Difference("wrong MTU in the pod", subject, $"{port.Request.MtuBytes}", $"{actual.MtuBytes} on {attachment.IfName}", ready)
            {
                Remedy = (actual.MtuBytes < port.Request.MtuBytes ? "larger datagrams to the pod are lost: " : "larger packets of the pod are lost: ")
                    + "remove the MTU from the CNI plugins chained after Fabric, set mtu in Fabric's configuration, and recreate the pod",
            };
        }
        foreach (var missing in port.Addresses.Where(a => !actual.Addresses.Contains(a.Address)))
        {
            yield return new Difference("address missing in the pod", subject, missing.ToString(), JoinOrNull(actual.Addresses),
                port.Request.DelegatedAddresses.Length > 0 ? ready : new EventReference.Event(stream, "address-assigned"));
        }
    }

    private static IEnumerable<Difference> CompareGateway(BridgeEvent.BridgeConfigured bridge, ServiceScope scope, LiveGateway? live)
    {
        var cause = new EventReference.Event(Bridge.Id(bridge.Bridge), "bridge-configured");
        var name = bridge.Gateway.Value;
        Difference Mismatch(string kind, string? expected, string? found) => new(kind, name, expected, found, cause);

        if (live is null)
        {
            yield return Mismatch("gateway device missing", name, null);
            yield break;
        }
        if (!live.IsUp)
            yield return Mismatch("gateway device down", "up", "down");
        if (live.MtuBytes != bridge.PodMtuBytes)
            yield return Mismatch("wrong MTU", $"{bridge.PodMtuBytes}", $"{live.MtuBytes}");
        if (live.Mac != bridge.GatewayMac)
            yield return Mismatch("wrong MAC", $"{bridge.GatewayMac}", $"{live.Mac}");
        foreach (var missing in GatewayLayout.Addresses(bridge.PodCidrs).Where(a => !live.Addresses.Contains(a.Value)))
            yield return Mismatch("gateway address missing", missing.Value.ToString(), JoinOrNull(live.Addresses));
        var services = scope == ServiceScope.All ? GatewayLayout.ServiceDestinations(bridge.ServiceCidrs ?? []) : [];
        foreach (var (destination, nextHop, source) in GatewayLayout.Routes(bridge.PodCidrs, [.. bridge.ClusterCidrs, .. services]))
        {
            var actual = live.Routes.Where(r => r.Destination == destination).ToArray();
            if (!actual.Contains((destination, nextHop, source)))
            {
                yield return Mismatch("route missing", $"{destination} via {nextHop} src {source}",
                    actual is [var (_, via, from), ..] ? $"{destination} via {via} src {from}" : null);
            }
        }
    }

    private static string? JoinOrNull(ImmutableArray<IpAddress> addresses) => addresses.IsEmpty ? null : string.Join(", ", addresses);
}
