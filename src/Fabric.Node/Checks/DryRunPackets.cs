using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Node.Checks;

/// <summary>The connections whose verdicts an upgrade dry run compares: those supplied by features, and samples to and from each local pod.</summary>
internal static class DryRunPackets
{
    private static readonly IpAddress[] s_external = [IpAddress.Parse("198.51.100.1"), IpAddress.Parse("2001:db8::1")];

    public static IEnumerable<PacketQuery> Of(NodeState state, string stateDir)
    {
        IpAddress[] pods = [.. state.Ports.Values.Where(p => p.IsDesired).SelectMany(p => p.Addresses).Select(a => a.Address)];
        return InstalledFeatures.Of<IDryRunSource>().SelectMany(feature => feature.PacketsOf(state, stateDir).Take(IDryRunSource.MaxPackets))
            .Concat(pods.GroupBy(a => a.IsV6).SelectMany(family => SamplesForFamily(state, [.. family]))).Distinct();
    }

    private static IEnumerable<PacketQuery> SamplesForFamily(NodeState state, IpAddress[] pods)
    {
        var isV6 = pods[0].IsV6;
        // In a pod CIDR, address 2 is the host's, and address 3 is the first that a pod can get.
        IpAddress[] remote = [.. state.Tunnels.Values.SelectMany(t => t.PodCidrs).Where(c => c.IsV6 == isV6 && c.Size > 3).Select(c => c.At(3))];
        IpAddress[] host = [.. (state.Bridge.Configured?.PodCidrs ?? []).Where(c => c.IsV6 == isV6).Select(c => c.At(2))];
        foreach (var (i, pod) in pods.Index())
        {
            IpAddress[] others = [pods[(i + 1) % pods.Length], s_external[isV6 ? 1 : 0], .. host, .. remote.Skip(i % Math.Max(1, remote.Length)).Take(1)];
            foreach (var other in others.Where(other => other != pod))
            {
                yield return PacketQuery.Between(pod, other, PacketProtocol.Tcp, 80);
                yield return PacketQuery.Between(other, pod, PacketProtocol.Tcp, 80);
            }
        }
        foreach (var peer in remote)
            yield return PacketQuery.Between(pods[0], peer, PacketProtocol.Icmp, null);
    }
}
