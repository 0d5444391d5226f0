using System.Text.Json.Nodes;

namespace Fabric.Kernel;

/// <summary>What Fabric leaves in the host's conntrack table, and what the host's rules see of tunnel packets.</summary>
[Collection(nameof(KernelLab))]
public sealed class ConntrackTests(KernelLab lab)
{
    [SkippableTheory]
    [InlineData(ServiceProxy.Fabric)]
    [InlineData(ServiceProxy.KubeProxy)]
    public Task DEL_leaves_no_entry_with_the_pods_addresses(ServiceProxy proxy) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(proxy);
        var server = lab.ServerOn(lab.PeerOf(node));
        var service = await lab.ServiceOfAsync(server);
        using var pod = await lab.AddPodAsync(node, "deleted");
        var open = new List<Connection>();
        try
        {
            foreach (var v6 in (bool[])[false, true])
            {
                await Expect.AnswerAsync(KernelLab.ServerName(server.Node), pod.Namespace, service.ClusterIp(v6), Service.Port);
                open.Add(await Connection.OpenAsync(Protocol.Tcp, pod.Namespace, server.Namespace, server.Ip(v6), service.ClusterIp(v6)));
                // Established TCP and SCTP entries last for hours, so they can't expire while the test waits.
                foreach (var protocol in (Protocol[])[Protocol.Sctp, Protocol.Tcp, Protocol.Tcp, Protocol.Tcp, Protocol.Udp])
                {
                    open.Add(await Connection.OpenAsync(protocol, pod.Namespace, server.Namespace, server.Ip(v6)));
                    open.Add(await Connection.OpenAsync(protocol, server.Namespace, pod.Namespace, pod.Ip(v6)));
                    open.Add(await Connection.OpenAsync(protocol, pod.Namespace, lab.Outside, Addresses.Outside(v6)));
                }
            }
            foreach (var connection in open)
                await Expect.EchoAsync(connection, 100);
            Assert.InRange(EntriesOf(pod).Count(), open.Count, int.MaxValue);

            (await pod.DelAsync()).MustSucceed();

            await Expect.EventuallyAsync("the pod's entries are gone", () => string.Join('\n', EntriesOf(pod)), entries => entries.Length == 0);
        }
        finally
        {
            open.ForEach(connection => connection.Dispose());
        }
    });

    [SkippableFact]
    public Task Tunnel_packets_are_not_tracked() => lab.RunAsync(async () =>
    {
        var (client, server) = (lab.ClientOn(lab.First), lab.ServerOn(lab.Second));

        await Expect.AnswerAsync(KernelLab.ServerName(lab.Second), client.Namespace, server.Address, KernelLab.Port);

        foreach (var node in lab.Nodes)
        {
            var entries = Entries(node);
            Assert.Contains(entries, entry => entry.Contains($"src={client.Address},dst={server.Address},", StringComparison.Ordinal));
            Assert.DoesNotContain(entries, entry => entry.Contains($"dst={lab.PeerOf(node).Lab.Address},", StringComparison.Ordinal)
                && entry.Contains("dport=4789)", StringComparison.Ordinal));
        }
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task The_masquerade_mark_of_kube_proxy_does_not_reach_the_tunnel_packet(bool v6) => lab.RunAsync(async () =>
    {
        // On the node without kube-proxy no rule clears the mark before the packet enters the bridge.
        var (node, server) = (lab.First, lab.ServerOn(lab.Second));
        node.Namespace.Run(["nft", "-f", "-"], null, $$"""
            table inet marks {
              counter inner {}
              counter outer {}
              chain out {
                type filter hook postrouting priority -400
                oifname "{{EndToEndNode.Gateway}}" meta l4proto tcp meta mark set 0x4000 counter name inner
                udp dport 4789 meta mark & 0x4000 != 0 counter name outer
              }
            }

            """);
        try
        {
            await Expect.AnswerAsync(KernelLab.ServerName(lab.Second), node.Namespace, server.Ip(v6), KernelLab.Port, Protocol.Tcp);

            Assert.NotEqual(0, Counted("inner"));
            Assert.Equal(0, Counted("outer"));
        }
        finally
        {
            node.Namespace.Run("nft", "delete table inet marks");
        }

        int Counted(string counter) =>
            JsonNode.Parse(node.Namespace.Run("nft", "-j", $"list counter inet marks {counter}"))!["nftables"]![1]!["counter"]!["packets"]!.GetValue<int>();
    });

    /// <summary>Of all zones, the host's own too.</summary>
    private static string[] Entries(EndToEndNode node) => node.Ovs.Appctl("dpctl/dump-conntrack").Split('\n');

    private static IEnumerable<string> EntriesOf(Pod pod) => Entries(pod.Node).Where(entry =>
        entry.Contains($"={pod.Address},", StringComparison.Ordinal) || entry.Contains($"={pod.AddressV6},", StringComparison.Ordinal));
}
