using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Fabric.Lab;
using Fabric.Policy;
using static Fabric.EndToEnd.DomainLab;

namespace Fabric.EndToEnd;

/// <summary>Clients that cache aliases, use SRV or HTTPS records, ask in bursts, or keep a TCP connection to their resolver.</summary>
[Trait("Tier", "all")]
[Collection(nameof(DomainLab))]
[Trait("Feature", "domain-names")]
public sealed partial class DomainClientTests(DomainLab lab)
{
    private static readonly bool[] s_families = [false, true];
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task A_cached_alias_counts_for_its_targets_later_addresses_also_after_a_restart() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "api.test");
        await using var other = await lab.AddPodAsync(lab.First, "api.test");
        lab.Script = query => DnsWire.Answer(query, DnsWire.Alias(null, "edge.test", 3600), DnsWire.Address("edge.test", Address(30, v6: false), 0));
        var first = await pod.ResolveAsync(Scripted(v6: false), "api.test", v6: false);
        await UntilAsync(async () => !await pod.ReachesAsync(first, DomainPod.Briefly), "the address expires");
        await lab.First.CrashAndRestartAsync();
        await pod.UntilRulesAsync("api.test");
        await UntilAsync(() => pod.IsAnsweredAsync(Scripted(v6: false)), "the new agent releases answers");

        lab.Answer(31, ttl: 300);
        foreach (var v6 in s_families)
        {
            Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(Scripted(v6), "edge.test", v6)));
            Assert.False(await other.ReachesAsync(await other.ResolveAsync(Scripted(v6), "edge.test", v6), DomainPod.Briefly));
        }
    });

    [SkippableTheory]
    [InlineData("_db._tcp.srv.test", false)]
    [InlineData("one.srv.test", true)]
    public Task An_SRV_answer_allows_its_own_targets(string allowed, bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, $"{allowed}, unrelated.test");
        lab.Script = query => DnsWire.AnswerWithAdditional(query, [DnsWire.Service("one.srv.test", 300)],
            DnsWire.Address("one.srv.test", Address(32, v6), 300), DnsWire.Address("unrelated.test", Address(33, v6), 300));

        Assert.NotNull(await LabDns.AskAsync(pod.Namespace, Scripted(v6), DnsWire.Query("_db._tcp.srv.test", v6)));

        Assert.True(await pod.ReachesAsync(Address(32, v6)));
        Assert.False(await pod.ReachesAsync(Address(33, v6), DomainPod.Briefly));
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task An_HTTPS_record_allows_its_hints_and_its_target_only_by_its_own_name(bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "www.site.test");
        await using var other = await lab.AddPodAsync(lab.First, "pool.site.test");
        lab.Answer(37, ttl: 300);
        var target = await pod.ResolveAsync(Scripted(v6), "pool.site.test", v6);
        Assert.False(await pod.ReachesAsync(target, DomainPod.Briefly));
        lab.Script = query => DnsWire.Answer(query, DnsWire.Binding(1, "pool.site.test", 300, Address(38, v6)));

        foreach (var client in new[] { pod, other })
            Assert.NotNull(await LabDns.AskAsync(client.Namespace, Scripted(v6), DnsWire.Query("www.site.test", v6)));

        Assert.True(await pod.ReachesAsync(Address(38, v6)));
        Assert.True(await pod.ReachesAsync(target));
        Assert.False(await other.ReachesAsync(Address(38, v6), DomainPod.Briefly));
    });

    [SkippableFact]
    [Trait("Datapath", "both")]
    public Task A_TCP_connection_is_reset_after_the_agent_has_missed_an_answer() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.cache.test");
        await using var stream = await ConnectAsync(pod, NodeLocal);
        await ResolveAsync(stream, "a.cache.test", v6: false);
        // Without names, the pod's answers are not read.
        await lab.Api.DeleteAsync(NetworkPolicyObject.Resource, pod.Ns, "web", null, default);
        await UntilAsync(() => pod.ReachesAsync(Address(34, v6: false), DomainPod.Briefly), "the policy is gone");
        await pod.UntilRulesAsync();
        await ResolveAsync(stream, "a.cache.test", v6: false);
        await pod.AllowAsync("*.cache.test");

        await AssertResetAsync(pod, stream, "a.cache.test", v6: true);
        await UntilAsync(() => Task.FromResult(!lab.First.Namespace.Run("ss", "-Htn", "sport = :53").Contains(pod.Ip(v6: false), StringComparison.Ordinal)),
            "the resolver's end is closed");
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Datapath", "both")]
    public Task After_a_restart_a_TCP_connection_is_reset_if_its_pod_has_names_and_reported_otherwise(bool v6) => lab.TestAsync(async () =>
    {
        await using var recorded = await lab.AddPodAsync(lab.Second, null);
        await using var pod = await lab.AddPodAsync(lab.Second, "*.long.test");
        await using var kept = await ConnectAsync(recorded, Scripted(v6));
        await using var stream = await ConnectAsync(pod, Scripted(v6));
        lab.Answer(39, ttl: 300);
        Assert.True(await pod.ReachesAsync(await ResolveAsync(stream, "a.long.test", v6)));
        await ResolveAsync(kept, "a.long.test", v6);
        await UntilAsync(async () => (await recorded.FabricAsync("domains")).Contains($"{recorded.Name} ", StringComparison.Ordinal), "the answer is recorded");

        await lab.Second.CrashAndRestartAsync();
        await pod.UntilRulesAsync("*.long.test");
        await UntilAsync(() => pod.IsAnsweredAsync(Scripted(v6)), "the new agent releases answers");

        lab.Answer(40, ttl: 300);
        await AssertResetAsync(pod, stream, "b.long.test", v6);
        Assert.Equal(Address(40, v6), await ResolveAsync(kept, "b.long.test", v6));
        await UntilAsync(async () => (await pod.FabricAsync("status")).Contains($"DNS answers to pod {recorded.Name} were not read", StringComparison.Ordinal),
            "the status names the pod");
        Assert.All(["reset", "delivered"], action => Assert.Matches($"fabric_dns_unframed_segments_total{{action=\"{action}\"}} [1-9]", Metrics(lab.Second)));
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Datapath", "both")]
    public Task A_pods_TCP_segments_reach_its_resolver_through_the_agent(bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "api.example.test");
        await using var stream = await ConnectAsync(pod, ClusterDns(v6));

        Assert.True(await pod.ReachesAsync(await ResolveAsync(stream, "api.example.test", v6)));

        await UntilAsync(() => Task.FromResult(Regex.IsMatch(lab.First.Ovs.Ofctl("-O", "OpenFlow15", "dump-flows", EndToEndNode.BridgeName, "table=35"),
            "n_packets=[1-9].*actions=controller")), "the segments were held");
    });

    [SkippableFact]
    public Task Answers_that_overflow_the_queue_of_a_paused_agent_are_counted_and_reported() => lab.TestAsync(async () =>
    {
        const int Answers = 1500;
        // Its answers are only copied, so each lookup completes without the agent.
        await using var pod = await lab.AddPodAsync(lab.Second, null);
        lab.Answer(36, ttl: 300);
        var (read, lost) = Counts();

        lab.Second.Agent!.Pause();
        try
        {
            for (var sent = 0; sent < Answers; sent++)
                await pod.ResolveAsync(Scripted(v6: false), "burst.test", v6: false);
        }
        finally
        {
            lab.Second.Agent.Resume();
        }

        await UntilAsync(() => Task.FromResult(Counts() is var now && now.Read - read + now.Lost - lost >= Answers), "each answer is read or counted as lost");
        Assert.InRange(Counts().Read - read, 512, Answers - 1);
        Assert.Contains($"DNS answers to pod {pod.Name} were lost", await pod.FabricAsync("status"), StringComparison.Ordinal);
    });

    private static async Task<NetworkStream> ConnectAsync(DomainPod pod, string resolver)
    {
        var socket = LabDns.Open(pod.Namespace, IPAddress.Parse(resolver), SocketType.Stream);
        using var deadline = new CancellationTokenSource(s_deadline);
        await socket.ConnectAsync(IPAddress.Parse(resolver), 53, deadline.Token);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static async Task<IPAddress> ResolveAsync(NetworkStream stream, string name, bool v6)
    {
        using var deadline = new CancellationTokenSource(s_deadline);
        await stream.WriteAsync(DnsWire.Framed(DnsWire.Query(name, v6)), deadline.Token);
        return DnsWire.AddressesOf(await LabDns.ReadFramedAsync(stream, deadline.Token))[0];
    }

    /// <summary>The client gets a reset instead of its answer, and the answer counts only on a new connection.</summary>
    private static async Task AssertResetAsync(DomainPod pod, NetworkStream stream, string name, bool v6)
    {
        var resolver = $"{((IPEndPoint)stream.Socket.RemoteEndPoint!).Address}";

        var failure = await Assert.ThrowsAsync<IOException>(() => ResolveAsync(stream, name, v6));

        Assert.Equal(SocketError.ConnectionReset, Assert.IsType<SocketException>(failure.InnerException).SocketErrorCode);
        await using var next = await ConnectAsync(pod, resolver);
        Assert.True(await pod.ReachesAsync(await ResolveAsync(next, name, v6)));
    }

    [GeneratedRegex(@"^fabric_dns_(messages|lost_packets)_total\S* (\d+)$", RegexOptions.Multiline)]
    private static partial Regex Counter();

    private (long Read, long Lost) Counts()
    {
        var counts = Counter().Matches(Metrics(lab.Second)).ToLookup(m => m.Groups[1].Value, m => long.Parse(m.Groups[2].Value, CultureInfo.InvariantCulture));
        return (counts["messages"].Sum(), counts["lost_packets"].Sum());
    }
}
