using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.Node.Tests.Pipeline.PolicyNode;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Exact counts need a lab of their own: the last segments of another test's TCP connection would count too.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyCounterTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>
{
    private const ushort Port = 7070;

    private readonly PolicyNode _node = new(lab);

    [SkippableFact]
    public async Task Each_rule_and_each_isolated_pod_counts_its_packets_and_their_bytes()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var denying = Rule(2, "1B", Port + 2) with { Policy = new PolicyRef("ClusterNetworkPolicy", null, "no"), Tier = PolicyTier.Admin, Action = PolicyAction.Deny };
        var isolated = Isolated(Udp(Rule(1, "1B", Port)), Udp(denying));
        await _node.ApplyAsync(isolated with { Pods = [isolated.Pods[0] with { IsEgressIsolated = true }] }, Members("1B", lab.Pod1B));
        using var receiver = LabTraffic.Open(lab.Pod1A.Namespace, AddressFamily.InterNetwork, SocketType.Dgram);
        receiver.Bind(new IPEndPoint(IPAddress.Any, Port));
        // The datapath must not judge by what it remembers of earlier policies.
        lab.Node1.Ovs.Appctl("revalidator/purge");

        Send(3, lab.Pod1B, lab.Pod1A.V4, Port);
        Send(2, lab.Pod1B, lab.Pod1A.V4, Port + 2);
        Send(4, lab.Pod1B, lab.Pod1A.V4, Port + 1);
        Send(1, lab.Pod1B, lab.Pod1A.V6, Port + 1);
        Send(5, lab.Pod1A, lab.Pod1B.V4, Port);

        const int V4 = 14 + 20 + 8 + 100, V6 = V4 + 20;
        PolicyCounts? counts = null;
        await LabWait.UntilAsync(async () =>
        {
            counts = await _node.CountAsync();
            return counts.Rules.Values.Concat(counts.Pods.Values).Sum(c => c.Packets) >= 15;
        }, "Open vSwitch has counted all packets");
        Assert.Equal([(1, new PacketCount(3, 3 * V4)), (2, new PacketCount(2, 2 * V4))], counts!.Rules.OrderBy(r => r.Key).Select(r => ((int)r.Key, r.Value)));
        Assert.Equal(new PacketCount(5, 4 * V4 + V6), counts.Pods[new PodDirection("default/1A", PolicyDirection.Ingress)]);
        Assert.Equal(new PacketCount(5, 5 * V4), counts.Pods[new PodDirection("default/1A", PolicyDirection.Egress)]);

        static PolicyRule Udp(PolicyRule rule) => rule with { Ports = [rule.Ports!.Value[0] with { Protocol = PortRange.Udp }] };

        static void Send(int count, PipelinePod from, string to, int port)
        {
            for (var i = 0; i < count; i++)
                LabTraffic.Send(from.Namespace, new byte[100], to, port);
        }
    }
}
