using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Nftables;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Policies as nft rules in the pod's own namespace, with real packets between the pod and another host.</summary>
public sealed class PodRulesetTests
{
    private static readonly InterfaceName Device = new("net1");

    private static readonly PolicyRef Policy = new("MultiNetworkPolicy", "default", "db");

    private static readonly NetworkName Network = new("ovs.lan");

    [SkippableFact]
    public async Task Rules_decide_by_peer_and_port_in_both_families()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        using var pair = new Pair();

        pair.Apply(Isolated(ingress: true, egress: false), Allow(1, ["other"], "tcp/80", "tcp/8000-8010"));
        Assert.Equal((true, true, false), (await pair.IsReachedAsync(80), await pair.IsReachedAsync(8005), await pair.IsReachedAsync(81)));
        Assert.Equal((true, false), (await pair.IsReachedAsync(80, v6: true), await pair.IsReachedAsync(81, v6: true)));
        Assert.True(await pair.ReachesAsync(81));

        pair.Apply(Isolated(ingress: true, egress: false), Allow(1, ["nobody", "far"], "tcp"));
        Assert.False(await pair.IsReachedAsync(80));
        pair.Apply(Isolated(ingress: true, egress: false), Allow(1, ["everywhere"]));
        Assert.Equal((true, false), (await pair.IsReachedAsync(80), await pair.IsReachedAsync(80, v6: true)));
        pair.Apply(Isolated(ingress: true, egress: false), Allow(1, null, "udp"));
        Assert.False(await pair.IsReachedAsync(80));

        var named = Allow(1, null) with { HasNamedPorts = true };
        pair.Apply(Isolated(ingress: true, egress: false) with { Rules = [new AppliedRule(1, new PortRange(PortRange.Tcp, 90))] }, named);
        Assert.Equal((true, false), (await pair.IsReachedAsync(90), await pair.IsReachedAsync(80)));
        pair.Apply(Isolated(ingress: false, egress: true), Allow(1, ["with a port"]) with { Direction = PolicyDirection.Egress, HasNamedPorts = true });
        Assert.Equal((true, false, true), (await pair.ReachesAsync(70), await pair.ReachesAsync(71), await pair.IsReachedAsync(80)));

        pair.Apply(Isolated(ingress: true, egress: true) with { AwaitsPolicies = true });
        Assert.Equal((false, false), (await pair.IsReachedAsync(80), await pair.ReachesAsync(70)));
        pair.Apply(null);
        Assert.True(await pair.IsReachedAsync(81));
        Assert.Equal("", pair.Pod.Run("nft", "list", "tables"));
    }

    private static PodPolicies Isolated(bool ingress, bool egress) => new("default", "db", Network, false, ingress, egress, [new AppliedRule(1)]);

    private static PolicyRule Allow(uint id, ImmutableArray<string>? peers, params string[] ports) => new(id, Policy, "ingress[0]", PolicyDirection.Ingress,
        PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, Network, peers, ports.Length == 0 ? null : [.. ports.Select(p => PortRange.Parse(p))]);

    /// <summary>A pod whose interface <c>net1</c> leads straight to another host. Nobody listens: a refused connection has arrived.</summary>
    private sealed class Pair : IDisposable
    {
        private readonly LabNamespace _other = LabNamespace.Create("other", ipv6: true);
        private readonly NetworkNamespace _inPod;
        private readonly NetworkNamespace _inOther;

        public Pair()
        {
            Pod.Ip("link", "add", "net1", "type", "veth", "peer", "name", "net1", "netns", _other.Name);
            foreach (var (ns, host) in new[] { (Pod, "1"), (_other, "2") })
            {
                ns.Ip("address", "add", $"192.0.2.{host}/24", "dev", "net1");
                ns.Ip("address", "add", $"2001:db8::{host}/64", "dev", "net1", "nodad");
                ns.Ip("link", "set", "net1", "up");
            }
            (_inPod, _inOther) = (NetworkNamespace.Open(Pod.NetnsPath), NetworkNamespace.Open(_other.NetnsPath));
        }

        public LabNamespace Pod { get; } = LabNamespace.Create("pod", ipv6: true);

        public void Apply(PodPolicies? policies, params PolicyRule[] rules)
        {
            var state = PolicyState.Empty with
            {
                Rules = rules.ToImmutableSortedDictionary(r => r.Id, r => r),
                Sets = ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>>.Empty
                    .Add("other", Set("192.0.2.2/32", "192.0.2.0/24", "2001:db8::2/128"))
                    .Add("far", Set("198.51.100.0/24"))
                    .Add("everywhere", Set("0.0.0.0/0"))
                    .Add("with a port", Set("192.0.2.2/32 tcp/70", "2001:db8::2/128 tcp/70")),
            };
            using var nft = Nftables.OpenIn(_inPod);
            nft.Run(PodRuleset.Render(Device, policies, state));
        }

        public Task<bool> IsReachedAsync(int port, bool v6 = false) => ConnectAsync(_inOther, v6 ? "2001:db8::1" : "192.0.2.1", port);

        public Task<bool> ReachesAsync(int port) => ConnectAsync(_inPod, "192.0.2.2", port);

        public void Dispose()
        {
            _inPod.Dispose();
            _inOther.Dispose();
            Pod.Dispose();
            _other.Dispose();
        }

        private static ImmutableSortedSet<PolicyPeer> Set(params string[] peers) => [.. peers.Select(p => PolicyPeer.Parse(p))];

        private static async Task<bool> ConnectAsync(NetworkNamespace from, string address, int port)
        {
            var to = new IPEndPoint(IPAddress.Parse(address), port);
            using var socket = from.Run(() => new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
            // A SYN is repeated after a second, so one that is lost on a busy machine is no dropped one.
            using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(300));
            try
            {
                await socket.ConnectAsync(to, patience.Token);
                return true;
            }
            catch (SocketException e)
            {
                Assert.Equal(SocketError.ConnectionRefused, e.SocketErrorCode);
                return true;
            }
            catch (OperationCanceledException)
            {
                return false;
            }
        }
    }
}
