using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>The capability bandwidth, served by Fabric itself.</summary>
[Collection(nameof(CniLab))]
public sealed class BandwidthTests(CniLab lab)
{
    private const string Limits = """{"ingressRate": 2000000, "ingressBurst": 1000000, "egressRate": 1000000, "egressBurst": 800000}""";

    [SkippableFact]
    public Task Both_directions_are_limited() => lab.TestAsync(async () =>
    {
        using var pod = await AddAsync(Limits);
        using var other = await lab.First.AddPodAsync();
        using var toPod = LabTraffic.Open(other.Namespace, AddressFamily.InterNetwork, SocketType.Dgram);
        using var fromPod = LabTraffic.Open(pod.Namespace, AddressFamily.InterNetwork, SocketType.Dgram);

        pod.MustPing(other.Address);
        // Packets that find the queue full are dropped by Open vSwitch already.
        await FloodUntilAsync(toPod, pod.Address, () => Shaper(pod)["overlimits"]!.GetValue<int>() > 0);
        await FloodUntilAsync(fromPod, other.Address, () => DroppedByMeters() > 0);
        Assert.DoesNotContain(await lab.First.EventsAsync(), e =>
            e.Event is PortEvent.LinkRepaired && e.Envelope.Stream.Key.StartsWith(pod.ContainerId, StringComparison.Ordinal));

        Assert.Equal(250_000, Shaper(pod)["options"]!["rate"]!.GetValue<int>());
        Assert.Contains("rate=1000 burst_size=800", lab.First.Ovs.Ofctl("-O", "OpenFlow15", "dump-meters", EndToEndNode.BridgeName), StringComparison.Ordinal);
        (await pod.CheckAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
        // The controller's meter and those from 98304 belong to the flow records, and 196608 to the diagnosis.
        Assert.DoesNotMatch(@"meter=(?!controller|98\d{3}\b|196608\b)",
            lab.First.Ovs.Ofctl("-O", "OpenFlow15", "dump-meters", EndToEndNode.BridgeName));
        await Leaks.MustBeExactlyAsync(lab.First, other);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Limits_that_somebody_removes_come_back_and_an_agents_death_changes_nothing() => lab.TestAsync(async () =>
    {
        using var pod = await AddAsync(Limits);
        lab.First.Namespace.Run("tc", "qdisc", "del", "dev", pod.HostInterface, "root");
        await LabWait.UntilAsync(() => Task.FromResult(HasShaper(pod)), "the pod's limit is back");
        // Open vSwitch deletes the flows that lead through a meter together with it.
        lab.First.Ovs.Ofctl("-O", "OpenFlow15", "del-meters", EndToEndNode.BridgeName);
        await LabWait.UntilAsync(() => Task.FromResult(pod.Pings("10.244.0.1")), "the pod's flows are back");
        Assert.Contains("rate=1000 burst_size=800", lab.First.Ovs.Ofctl("-O", "OpenFlow15", "dump-meters", EndToEndNode.BridgeName), StringComparison.Ordinal);

        await lab.First.CrashAndRestartAsync();

        Assert.True(HasShaper(pod));
        pod.MustPing("10.244.0.1");
        (await pod.CheckAsync()).MustSucceed();
        Assert.Equal(pod.Added!.Stdout, (await pod.Call("ADD").RunAsync()).MustSucceed().Stdout);
    });

    private Task<Pod> AddAsync(string limits) => lab.First.NewPod(extra: $$$"""{"runtimeConfig": {"bandwidth": {{{limits}}} }}""").AddAsync();

    private static Task FloodUntilAsync(Socket socket, string address, Func<bool> isDropped)
    {
        var (payload, to) = (new byte[1300], new IPEndPoint(IPAddress.Parse(address), 9));
        return LabWait.UntilAsync(() =>
        {
            for (var i = 0; i < 500; i++)
            {
                try
                {
                    socket.SendTo(payload, to);
                }
                catch (SocketException)
                {
                    // The other pod says that nobody listens.
                }
            }
            return Task.FromResult(isDropped());
        }, "the limit is reached");
    }

    private JsonNode Shaper(Pod pod) => Shapers(pod).Single(q => q!["kind"]!.GetValue<string>() == "tbf")!;

    private bool HasShaper(Pod pod) => Shapers(pod).Any(q => q!["kind"]!.GetValue<string>() == "tbf");

    private JsonArray Shapers(Pod pod) => JsonNode.Parse(lab.First.Namespace.Run("tc", "-json", "-statistics", "qdisc", "show", "dev", pod.HostInterface))!.AsArray();

    private int DroppedByMeters() => lab.First.Ovs.Ofctl("-O", "OpenFlow15", "meter-stats", EndToEndNode.BridgeName).Split('\n')
        .Where(l => l.Trim().StartsWith("0:", StringComparison.Ordinal))
        .Sum(l => int.Parse(l.Split("packet_count:")[1].Split(' ')[0], System.Globalization.CultureInfo.InvariantCulture));
}
