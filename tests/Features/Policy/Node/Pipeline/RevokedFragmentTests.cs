using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Fragments of connections that conntrack knows. The class has its own lab, because the userspace datapath keeps the denied ones queued.</summary>
[Trait("Feature", "policies")]
public sealed class RevokedFragmentTests(PipelineLab lab) : IClassFixture<PipelineLab>
{
    private const int Kept = 7100, Revoked = 7101;

    private readonly PolicyNode _node = new(lab);

    [SkippableTheory]
    [InlineData(PolicyDirection.Ingress, PolicyAction.Accept)]
    [InlineData(PolicyDirection.Ingress, PolicyAction.Pass)]
    [InlineData(PolicyDirection.Ingress, PolicyAction.Deny)]
    [InlineData(PolicyDirection.Egress, PolicyAction.Accept)]
    public async Task No_fragment_of_a_revoked_connection_passes(PolicyDirection direction, PolicyAction action)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var (client, server) = direction == PolicyDirection.Egress ? (lab.Pod1A, lab.Pod2A) : (lab.Pod1B, lab.Pod1A);
        PolicyRule[] rules = action == PolicyAction.Deny
            ? [Admin(1, action, new PortRange(PortRange.Udp, Revoked)), Admin(2, PolicyAction.Accept)]
            : [Admin(1, action, new PortRange(PortRange.Udp, Kept)), Admin(2, PolicyAction.Deny)];
        var pod = new PodPolicies("default", "1A", null, false, false, false, [new AppliedRule(1), new AppliedRule(2)]);
        foreach (var v6 in (bool[])[false, true])
        {
            using var kept = new DatagramConnection(client, server, v6, Kept);
            using var revoked = new DatagramConnection(client, server, v6, Revoked);
            await kept.ExchangeAsync(bytes: 4000);
            await revoked.ExchangeAsync(bytes: 4000);
            try
            {
                await _node.ApplyAsync(new PoliciesChanged("a policy", [.. rules.Select(rule => rule with { Direction = direction })], [], [], [], [pod], []));
                lab.PurgeDatapaths();
                var fragments = (ReceivedFragments(client), ReceivedFragments(server));

                revoked.SendBothWays(bytes: 4000);
                // These follow the fragments through the same ports.
                await kept.ExchangeAsync(bytes: 4);

                Assert.Equal(fragments, (ReceivedFragments(client), ReceivedFragments(server)));
                await kept.ExchangeAsync(bytes: 4000);
            }
            finally
            {
                await _node.ApplyAsync(new PoliciesChanged("all are gone", [], [1, 2], [], [], [], ["default/1A"]));
                lab.PurgeDatapaths();
            }
        }
    }

    private static PolicyRule Admin(uint id, PolicyAction action, params ImmutableArray<PortRange> ports) =>
        PolicyStates.Rule(id, PolicyDirection.Ingress, null, ports) with { Tier = PolicyTier.Admin, Order = (int)id, Action = action };

    private static string ReceivedFragments(PipelinePod pod) => pod.Namespace.Run("nstat", "-asz", "IpReasmReqds", "Ip6ReasmReqds");

    /// <summary>Both ends of a UDP connection between two pods.</summary>
    private sealed class DatagramConnection : IDisposable
    {
        private readonly Socket _client, _server;

        public DatagramConnection(PipelinePod client, PipelinePod server, bool v6, int port)
        {
            var serverEnd = new IPEndPoint(IPAddress.Parse(server.Address(v6)), port);
            _client = LabTraffic.Open(client.Namespace, serverEnd.AddressFamily, SocketType.Dgram);
            _server = LabTraffic.Open(server.Namespace, serverEnd.AddressFamily, SocketType.Dgram);
            // The runtime may close an earlier one with this port a moment after its end.
            _server.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            _server.Bind(serverEnd);
            _client.Connect(serverEnd);
            _server.Connect(_client.LocalEndPoint!);
        }

        public void SendBothWays(int bytes)
        {
            _client.Send(new byte[bytes]);
            _server.Send(new byte[bytes]);
        }

        public async Task ExchangeAsync(int bytes)
        {
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
            foreach (var (sender, receiver) in new[] { (_client, _server), (_server, _client) })
            {
                sender.Send(new byte[bytes]);
                Assert.Equal(bytes, await receiver.ReceiveAsync(new byte[bytes], deadline.Token));
            }
        }

        public void Dispose()
        {
            _client.Dispose();
            _server.Dispose();
        }
    }
}
