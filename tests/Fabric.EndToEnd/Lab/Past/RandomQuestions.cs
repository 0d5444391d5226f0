using Fabric.History;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Packets that somebody could ask about: from pods, gateways and outside, to those and to addresses that nobody has.</summary>
internal sealed class RandomQuestions(Random random)
{
    private static readonly string[] s_others =
    [
        "10.244.0.1", "10.244.1.1", "10.244.0.2", "10.244.0.77", "10.244.9.9", "192.0.2.80",
        "fd00:10:244::1", "fd00:10:244:1::1", "fd00:10:244::77", "fd00:10:244:9::9", "2001:db8::80",
    ];

    private readonly List<string> _gone = [];

    /// <summary>Its addresses are asked about later on, too.</summary>
    public void Gone(Pod pod) => _gone.AddRange([pod.Address, pod.AddressV6]);

    public PacketQuery Next(IReadOnlyList<Pod> pods)
    {
        var isV6 = random.Next(2) == 0;
        var source = random.Next(4) > 0 && pods.Count > 0 ? OfPod(pods, isV6) : Other(isV6);
        var target = random.Next(2) == 0 && pods.Count > 0 ? OfPod(pods, isV6) : Other(isV6);
        var protocol = Of(PacketProtocol.Icmp, PacketProtocol.Tcp, PacketProtocol.Udp);
        return new PacketQuery(
            source, target, protocol, protocol == PacketProtocol.Icmp ? null : Of<ushort>(80, 53, 4789), random.Next(3) == 0);
    }

    private PacketEndpoint OfPod(IReadOnlyList<Pod> pods, bool isV6)
    {
        var pod = pods[random.Next(pods.Count)];
        return End(isV6 ? pod.AddressV6 : pod.Address);
    }

    private PacketEndpoint Other(bool isV6) =>
        End(Of([.. s_others.Concat(_gone).Where(a => a.Contains(':', StringComparison.Ordinal) == isV6)]));

    private static PacketEndpoint End(string address) => new(null, IpAddress.Parse(address));

    private T Of<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
