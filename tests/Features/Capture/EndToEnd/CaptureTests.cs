using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.Capture;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Real agents capture real pods. tshark reads the files.</summary>
[Collection(nameof(IncidentLab))]
[Trait("Tier", "all")]
[Trait("Feature", "capture")]
public sealed class CaptureTests(IncidentLab lab)
{
    private const string Interface = "frame.interface_name", Syn = "tcp.flags.syn == 1 && tcp.flags.ack == 0";

    [SkippableTheory]
    [Trait("Datapath", "both")]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public Task A_connection_through_a_Service_is_captured_at_both_pods_and_in_the_tunnel(int near, bool isV6) => PlayAsync(near, isV6, async scene =>
    {
        var (web, db) = ($"{scene.Ns}/{Scene.FirstClient}", $"{scene.Ns}/db-0");
        using var reference = await PacketCapture.StartAsync(scene["db-0"].Namespace, "eth0");
        using var capture = await RunningCapture.StartAsync(lab.Nodes, $"deploy/web svc/db:{Scene.Port} -n {scene.Ns} --underlay");
        Assert.True(await scene.TryAsync());
        Assert.True(await Scene.ReachesAsync(scene["bystander"].Namespace, scene.ClusterIp, Scene.Port));
        Assert.True(await Scene.ReachesAsync(scene.Client.Namespace, scene.AddressOf("neighbor"), Scene.TargetPort));
        var ofClient = $"tcp and host {scene.AddressOf(Scene.FirstClient)}";
        await LabWait.UntilAsync(() => Task.FromResult(reference.Count("tcp").Packets > 0 && scene["db-0"].Namespace.Run("ss", "-Htn").Length == 0),
            "the connections are closed");
        var summary = await capture.StopAsync();

        var packets = Tshark.Read(capture.File, "tcp", Interface, "tcp.dstport", "tcp.flags", "vxlan.vni", "tcp.payload", isV6 ? "ipv6.addr" : "ip.addr");
        var syns = packets.Where(packet => packet[2] == "0x0002").Select(packet => (packet[0], packet[1], IsTunneled: packet[3].Length > 0)).Distinct().ToList();
        Assert.Equal((web, $"{Scene.Port}", false), syns[0]);
        Assert.Equal((db, $"{Scene.TargetPort}", false), syns[^1]);
        Assert.Equal([$"node/{scene.Near.Lab.Name}", $"node/{scene.Far.Lab.Name}"],
            syns.Where(syn => syn.IsTunneled).Select(syn => syn.Item1.Split(':')[0]).Distinct());
        Assert.All(packets, packet => Assert.Equal("", packet[4]));
        Assert.All(packets, packet => Assert.Contains($"{scene.AddressOf(Scene.FirstClient)}", packet[5].Split(',')));
        await LabWait.UntilAsync(() => Task.FromResult(reference.Count(ofClient).Packets == packets.Count(packet => packet[0] == db)), "tcpdump has the same packets");
        Assert.Equal(("stopped", 0), ((string)summary["endReason"]!, (int)summary["dropped"]!));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(capture.File));
        foreach (var (node, pod) in new[] { (scene.Near, web), (scene.Far, db) })
        {
            var events = (await node.EventsAsync()).Select(e => e.Event).ToList();
            Assert.Single(events.OfType<CaptureStarted>(), started => started.Id == IdOf(summary) && !started.HasPayload);
            Assert.Equal(pod, Assert.Single(events.OfType<CaptureEnded>().Single(ended => ended.Id == IdOf(summary)).Pods));
        }
    });

    [SkippableTheory]
    [Trait("Datapath", "both")]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_fragmented_datagram_is_captured_whole_with_the_ICMP_error_for_it(bool isV6) => PlayAsync(0, isV6, async scene =>
    {
        const int ClosedPort = 9999;
        using var capture = await RunningCapture.StartAsync(lab.Nodes, $"{Scene.FirstClient} db-0 -n {scene.Ns} --proto udp --port {ClosedPort} --payload");
        using var socket = LabDns.Open(scene.Client.Namespace, scene.AddressOf("db-0"), SocketType.Dgram);
        await socket.ConnectAsync(new IPEndPoint(scene.AddressOf("db-0"), ClosedPort));
        await socket.SendAsync(Enumerable.Repeat((byte)0xAB, 2000).ToArray());
        await Assert.ThrowsAsync<SocketException>(() => socket.ReceiveAsync(new byte[1]).WaitAsync(LabWait.DefaultDeadline));
        await capture.StopAsync();

        string[] pods = [$"{scene.Ns}/{Scene.FirstClient}", $"{scene.Ns}/db-0"];
        var packets = Tshark.Read(capture.File, "udp", Interface, "icmp.type", "icmpv6.type", "udp.payload");
        Assert.Equal(pods.Select(pod => (pod, string.Concat(Enumerable.Repeat("ab", 2000)))),
            packets.Where(packet => packet[1] + packet[2] == "").Select(packet => (packet[0], packet[3])));
        Assert.Equal(pods.Reverse(), packets.Where(packet => packet[1] + packet[2] == (isV6 ? "1" : "3")).Select(packet => packet[0]));
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    [Trait("Shard", "native")]
    public Task A_workloads_new_pod_is_followed_to_another_node() => PlayAsync(0, isV6: false, async scene =>
    {
        const string Successor = "web-6c5d4b7f8d-m8n2p";
        using var capture = await RunningCapture.StartAsync(lab.Nodes, $"deploy/web -n {scene.Ns}");
        Assert.True(await scene.TryAsync());
        await scene.AddPodAsync(Successor, "web", scene.Far);
        await capture.WaitForMessageAsync($"now also capturing on {scene.Ns}/{Successor}");
        await scene.DeletePodAsync(Scene.FirstClient);
        Assert.True(await Scene.ReachesAsync(scene[Successor].Namespace, scene.AddressOf("db-0"), Scene.TargetPort));
        await capture.StopAsync();

        Assert.Equal([$"{scene.Ns}/{Scene.FirstClient}", $"{scene.Ns}/{Successor}"], Tshark.Read(capture.File, Syn, Interface).Select(syn => syn[0]).Distinct());
    });

    [SkippableFact]
    public Task The_capture_that_why_suggests_shows_where_a_packet_gets_lost() => PlayAsync(0, isV6: true, async scene =>
    {
        var server = IncidentLab.External(v6: true);
        scene.Filter(lab.Underlay.Namespace, "input", $"tcp dport {Scene.TargetPort} drop");
        try
        {
            scene.Call(server, Scene.TargetPort);
            string? command = null;
            await DomainLab.UntilAsync(async () =>
            {
                Assert.False(await scene.TryAsync());
                var why = (await FabricTool.RunAsync(scene.Near, "why", "deploy/web", $"{server}", "-n", scene.Ns, "-o", "json")).Json["diagnosis"]!;
                command = (string?)why["nextStep"]?["command"];
                return (string?)why["status"] == "fails";
            }, "why reports the failure");

            using var capture = await RunningCapture.StartAsync(lab.Nodes, command!["kubectl fabric capture ".Length..]);
            Assert.False(await scene.TryAsync());
            await capture.StopAsync();

            var packets = Tshark.Read(capture.File, "tcp", Interface, "ipv6.src", "tcp.flags");
            Assert.Contains([$"{scene.Ns}/{Scene.FirstClient}", $"{scene.AddressOf(Scene.FirstClient)}", "0x0002"], packets);
            Assert.Contains(packets, packet => packet[1] == $"{scene.AddressOf(scene.Near)}");
            Assert.All(packets, packet => Assert.Equal("0x0002", packet[2]));
        }
        finally
        {
            scene.Filter(lab.Underlay.Namespace, "input", null);
        }
    });

    [SkippableFact]
    public Task A_capture_ends_at_its_limit_with_its_reader_and_with_its_command() => PlayAsync(0, isV6: false, async scene =>
    {
        var client = $"{scene.Ns}/{Scene.FirstClient}";
        using (var full = await RunningCapture.StartAsync(lab.Nodes, $"{client} --payload --max-size 64KiB"))
        {
            scene.Client.Namespace.Run("ping", "-q", "-c", "100", "-i", "0.01", "-s", "1000", scene["neighbor"].Address);
            Assert.Equal("sizeLimit", (string)(await full.EndAsync())["endReason"]!);
            Assert.InRange(new FileInfo(full.File).Length, 60 << 10, 64 << 10);
            Assert.NotEmpty(Tshark.Read(full.File, "icmp", Interface));
        }

        var piped = FabricTool.StartInfo(scene.Near, []);
        piped.ArgumentList.RemoveAt(1);
        foreach (var argument in (string[])["bash", "-o", "pipefail", "-c", $"\"$0\" capture {client} --duration 1h -w - | head -c 4 | od -An -tx1", Shipped.Tool])
            piped.ArgumentList.Add(argument);
        Assert.Equal("0a 0d 0d 0a", (await FabricTool.RunAsync(piped)).MustEndWith(0).Stdout.Trim());

        using var killed = await RunningCapture.StartAsync(lab.Nodes, client);
        Assert.NotEmpty(PacketSocketsOf(scene.Client));
        killed.Kill();
        await LabWait.UntilAsync(() => Task.FromResult(PacketSocketsOf(scene.Client).Length == 0), "the pod has no packet socket");
        await LabWait.UntilAsync(
            async () => (await scene.Near.EventsAsync()).Select(e => e.Event).OfType<CaptureEnded>().Count(ended => ended.Pods.Contains(client)) == 3,
            "all three captures have ended");
    });

    [SkippableFact]
    public Task No_agent_forwards_a_capture_and_a_node_that_is_left_out_is_named() => PlayAsync(0, isV6: false, async scene =>
    {
        var url = $"http://fabric/v1/nodes/{scene.Far.Lab.Name}/capture";
        foreach (var method in (string[])["GET", "POST"])
        {
            Assert.Equal("404", LabCommand.Run("curl", "-s", "--noproxy", "*", "--unix-socket", scene.Near.Options["admin-socket"], "-X", method, url,
                "-o", "/dev/null", "-w", "%{http_code}"));
        }

        using var capture = await RunningCapture.StartAsync([scene.Near], $"deploy/web svc/db -n {scene.Ns}");
        Assert.True(await scene.TryAsync());
        var summary = await capture.StopAsync(exitCode: 3);

        Assert.Equal(scene.Far.Lab.Name, (string)Assert.Single(summary["missing"]!.AsArray())!["node"]!);
        Assert.NotEmpty(Tshark.Read(capture.File, Syn, Interface));
    });

    [SkippableFact]
    public Task A_restarted_agent_joins_again_and_a_Services_new_address_is_followed() => PlayAsync(0, isV6: false, async scene =>
    {
        using var capture = await RunningCapture.StartAsync(lab.Nodes, $"deploy/web svc/db -n {scene.Ns}");
        await scene.Far.CrashAndRestartAsync();
        await capture.WaitForMessageAsync($"node {scene.Far.Lab.Name} is captured again");
        var address = await scene.PutLoadBalancerAsync();
        await capture.WaitForMessageAsync("the destination got a new address");
        await DomainLab.UntilAsync(
            async () => await Scene.ReachesAsync(scene.Client.Namespace, address, Scene.Port) && await scene.TryAsync()
                && Tshark.Read(capture.File, $"ip.dst == {address}", Interface).Length > 0,
            "the file has a packet to the new address");
        var summary = await capture.StopAsync(exitCode: 3);

        Assert.Equal(scene.Far.Lab.Name, (string)Assert.Single(summary["missing"]!.AsArray())!["node"]!);
        Assert.Contains($"{scene.Ns}/db-0", Tshark.Read(capture.File, Syn, Interface).Select(syn => syn[0]));
    });

    private static string IdOf(JsonNode summary) => (string)summary["id"]!;

    private static string[] PacketSocketsOf(Pod pod) => pod.Namespace.Run("cat", "/proc/net/packet").Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..];

    private Task PlayAsync(int near, bool isV6, Func<Scene, Task> play) => lab.TestAsync(async () =>
    {
        await using var scene = new Scene(lab, near, isV6);
        await scene.StartAsync();
        await DomainLab.UntilAsync(scene.TryAsync, "the Service answers");
        await play(scene);
    });
}
