using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>The cluster's layout for a process that has no node's state.</summary>
internal static class UpgradeLayout
{
    public static ClusterLayout Of(UpgradeInput input)
    {
        var pools =
            from pool in input.Cluster.Objects
            where EvaluatedKind.Named(pool.Id.Kind)?.Role == KindRole.Pool
            from subnet in pool.Json.ItemsAt("spec", "subnets")
            select Cidr.ParseOrNull(subnet.TextAt("cidr"));
        // Only a node itself knows the further addresses of its interfaces, such as that of NodeLocal DNSCache.
        var local = input.Records.Select(record => record.Flow.Target).Where(end => end.Kind == TrafficEndKind.Node).Distinct()
            .ToLookup(end => end.Node, end => end.Address);
        var members = input.Members.RemoveAll(member => member.IsFormer);
        return new ClusterLayout(
            [.. input.Members.SelectMany(member => member.PodCidrs).Concat(pools.OfType<Cidr>()).Distinct()], [],
            [.. members.Select(member => new NodeLayout(member.Node.Value, member.UnderlayAddresses, member.PodCidrs))], [.. members.Select(PeerOf)]);

        PeerNode PeerOf(MemberEntry member)
        {
            ImmutableArray<IpAddress> gateways = [.. member.PodCidrs.Select(GatewayEndpoint.GatewayOf)];
            return new PeerNode(member.UnderlayAddresses, [.. member.PodCidrs.Select(GatewayEndpoint.HostSourceOf)], gateways)
            {
                LocalAddresses = [.. local[member.Node].Except(gateways)],
            };
        }
    }
}
