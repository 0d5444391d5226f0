using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Fabric.Kernel;

/// <summary>Packets between pods, nodes and the outside.</summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "cni")]
public sealed partial class PodTrafficTests(KernelLab lab)
{
    private const int Port = KernelLab.Port;

    private Pod Client => lab.ClientOn(lab.First);

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    [Trait("Debian", "quick")]
    public Task Pods_reach_each_other_on_one_node_and_across_nodes(bool v6) => lab.RunAsync(async () =>
    {
        foreach (var client in lab.Nodes.Select(lab.ClientOn))
        {
            foreach (var node in lab.Nodes)
                await Expect.AnswerAsync($"{KernelLab.ServerName(node)} {client.Ip(v6)}", client.Namespace, lab.ServerOn(node).Ip(v6), Port);
        }
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task Pods_and_nodes_reach_each_other(bool v6) => lab.RunAsync(async () =>
    {
        foreach (var node in lab.Nodes)
        {
            await Expect.AnswerAsync(node.Lab.Name, Client.Namespace, node.Ip(v6), Port);
            await Expect.AnswerAsync("client", node.Namespace, Client.Ip(v6), Port);
        }
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    [Trait("Debian", "quick")]
    public Task Pods_reach_the_outside_under_their_nodes_address(bool v6) => lab.RunAsync(async () =>
    {
        foreach (var node in lab.Nodes)
            await Expect.AnswerAsync($"outside {node.Ip(v6)}", lab.ClientOn(node).Namespace, Addresses.Outside(v6), Port);
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    [Trait("Debian", "quick")]
    public Task Full_size_packets_bulk_transfers_and_fragments_pass(bool v6) => lab.RunAsync(async () =>
    {
        var mtu = Client.Added!.Json["interfaces"]![1]!["mtu"]!.GetValue<int>();
        foreach (var server in lab.Nodes.Select(lab.ServerOn))
        {
            await LabWait.UntilAsync(() => Task.FromResult(Client.Pings(server.Ip(v6), mtu)), "a packet of the pods' MTU passes", Expect.Deadline);
            await TransferAsync(server.Namespace, server.Ip(v6));
        }
        await TransferAsync(lab.Outside, Addresses.Outside(v6));

        async Task TransferAsync(LabNamespace to, string address)
        {
            foreach (var (protocol, bytes) in new[] { (Protocol.Tcp, 500_000), (Protocol.Sctp, 50_000), (Protocol.Udp, 5_000) })
            {
                using var connection = await Connection.OpenAsync(protocol, Client.Namespace, to, address);
                await Expect.EchoAsync(connection, bytes);
            }
        }
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task Port_unreachable_reaches_the_client(bool v6) => lab.RunAsync(async () =>
    {
        foreach (var address in (string[])[lab.ServerOn(lab.First).Ip(v6), lab.ServerOn(lab.Second).Ip(v6), Addresses.Outside(v6)])
            await Expect.RefusalAsync(Client.Namespace, address, 9, Protocol.Udp);
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task A_pod_learns_a_smaller_path_mtu(bool v6) => lab.RunAsync(async () =>
    {
        var far = v6 ? "2001:db8::7" : "198.51.100.7";
        lab.First.Namespace.Ip("route", "add", far, "via", Addresses.Outside(v6), "mtu", "lock", "1300");

        await Expect.EventuallyAsync("the pod knows the path's MTU", () =>
        {
            Client.Pings(far, 1400);
            return Client.Namespace.Ip("route", "get", far);
        }, route => route.Contains("mtu 1300", StringComparison.Ordinal));
    });

    [SkippableFact]
    public Task A_host_port_forwards_to_its_pod_in_both_families() => lab.RunAsync(async () =>
    {
        const int HostPort = 7080;
        var mappings = Enum.GetNames<Protocol>().Select(p => $$"""{"hostPort": {{HostPort}}, "containerPort": {{Port}}, "protocol": "{{p.ToLowerInvariant()}}"}""");
        using var pod = await lab.AddPodAsync(lab.First, "mapped", "mapped", $$"""{"runtimeConfig": {"portMappings": [{{string.Join(", ", mappings)}}]} }""");

        foreach (var v6 in (bool[])[false, true])
        {
            await Expect.AnswerAsync($"mapped {Addresses.Outside(v6)}", lab.Outside, lab.First.Ip(v6), HostPort);
            foreach (var from in (LabNamespace[])[lab.First.Namespace, Client.Namespace, pod.Namespace, lab.ClientOn(lab.Second).Namespace])
                await Expect.AnswerAsync("mapped", from, lab.First.Ip(v6), HostPort);
        }
    });

    [SkippableFact]
    public Task Bandwidth_is_limited_in_both_directions_and_families() => lab.RunAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(lab.First, "limited", "limited",
            """{"runtimeConfig": {"bandwidth": {"ingressRate": 200000, "ingressBurst": 100000, "egressRate": 200000, "egressBurst": 100000}}}""");

        foreach (var v6 in (bool[])[false, true])
        {
            await Expect.AnswerAsync("limited", Client.Namespace, pod.Ip(v6), Port);
            await FloodAsync(pod, Client.Ip(v6), "the meter drops packets", DroppedByMeter);
            await FloodAsync(Client, pod.Ip(v6), "the shaper delays packets", () => DelayedByShaper(pod));
        }
    });

    [SkippableFact]
    public Task Bfd_reports_the_path_between_the_nodes_as_up() => lab.RunAsync(() => Task.WhenAll(lab.Nodes.Select(node => Expect.EventuallyAsync(
        "the path is up", async () => (await NodeAdmin.MeshAsync(node)).Peers.SingleOrDefault()?.Bfd, state => state == "up"))));

    private static Task FloodAsync(Pod from, string address, string what, Func<int> count)
    {
        var before = count();
        return Expect.EventuallyAsync(what, () =>
        {
            var target = new IPEndPoint(IPAddress.Parse(address), 9);
            using var socket = LabTraffic.Open(from.Namespace, target.AddressFamily, SocketType.Dgram);
            for (var i = 0; i < 30; i++)
                socket.SendTo(new byte[1300], target);
            return Task.FromResult(count());
        }, now => now > before);
    }

    private int DroppedByMeter() => BandPackets().Matches(lab.First.Ovs.Ofctl("-O", "OpenFlow15", "meter-stats", EndToEndNode.BridgeName))
        .Sum(match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));

    private static int DelayedByShaper(Pod pod) => JsonNode.Parse(pod.Node.Namespace.Run("tc", "-json", "-statistics", "qdisc", "show", "dev", pod.HostInterface))!
        .AsArray().Single(qdisc => $"{qdisc!["kind"]}" == "tbf")!["overlimits"]!.GetValue<int>();

    [GeneratedRegex(@"^\s*0: packet_count:(\d+)", RegexOptions.Multiline)]
    private static partial Regex BandPackets();
}
