using Fabric.Diagnosis;
using Fabric.Egress.Agent;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>The source address with which a pod's connections leave the cluster.</summary>
internal static class SourceAddresses
{
    /// <returns>Null if no EgressAddress applies to the connection.</returns>
    public static EgressPreview? EgressOf(ObjectSet objects, ClusterNodes nodes, Request request, End client, End server) =>
        objects.Egresses.IsEmpty || !IsOutbound(request, client, server) || server.Node is not null || IsDirect(nodes, server.Address) ? null
        : objects.Egresses.FirstOrDefault(egress => objects.Selects(egress.Pods, client.Pod!));

    /// <summary>Egress IPs fail closed in an IP family for which their object has no address.</summary>
    public static Failure? FindDrop(ObjectSet objects, ClusterNodes nodes, Request request, End client, End server) =>
        EgressOf(objects, nodes, request, client, server) is { Addresses.IsEmpty: false } egress && AddressOf(egress, request.IsV6) is null
            ? new Failure(Cause.Dropped, $"its EgressAddress has no {server.Address.Family} address, so the traffic is dropped",
                "add an address of that IP family to spec.addresses, or leave that field out")
            : null;

    /// <summary>The address as an external server sees it, in words. Two stages have the same source if they have the same text.</summary>
    /// <returns>Null if the connection does not leave the cluster.</returns>
    public static string? Describe(ObjectSet objects, ClusterNodes nodes, Request request, End client, End server)
    {
        if (server.Node is not null || client.Pod is null || server.Pod is not null || request.Flow.Network is not null)
            return null;
        if (EgressOf(objects, nodes, request, client, server) is { } egress)
            return AddressOf(egress, request.IsV6) is { } address ? $"the egress IP {address}" : $"the egress IP that EgressAddress {egress.Name} will get";
        var pool = client.Pod.Info.IsHostNetwork ? null : objects.Pools.PoolOf(client.Address);
        if (client.PolicyPod is not null && (pool is { Masquerade: false } || IsDirect(nodes, server.Address)))
            return pool?.SubnetOf(client.Address) is { } subnet ? $"its own address in {subnet.Cidr}" : "its own address in a node's pod CIDR";
        var isEvicted = client is { Node: null, Pod.Origin: PodOrigin.New } && request.Client.Pod?.Origin == PodOrigin.Live;
        return isEvicted ? "another node's address" : "its node's address";
    }

    private static bool IsOutbound(Request request, End client, End server) =>
        request.Flow.Network is null && client.PolicyPod is not null && server.Pod is null;

    private static bool IsDirect(ClusterNodes nodes, IpAddress target) => nodes.Layout.NotMasqueraded.Any(cidr => cidr.Contains(target));

    private static IpAddress? AddressOf(EgressPreview egress, bool isV6) =>
        egress.Addresses.Where(address => address.IsV6 == isV6).Select(address => (IpAddress?)address).FirstOrDefault();
}
