using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Policy;
using static Fabric.EndToEnd.DomainLab;

namespace Fabric.EndToEnd;

[CollectionDefinition(nameof(DomainLab))]
public sealed class DomainLabFixture : ICollectionFixture<DomainLab>;

/// <summary>Which DNS answers allow which connections, with real resolvers and clients.</summary>
[Trait("Tier", "all")]
[Collection(nameof(DomainLab))]
[Trait("Feature", "domain-names")]
public sealed class DomainAnswerTests(DomainLab lab)
{
    private static readonly bool[] s_families = [false, true];

    [SkippableTheory]
    [InlineData("fabric")]
    [InlineData("kube-proxy")]
    [Trait("Tier", "release")]
    public Task A_cluster_policy_allows_a_name_only_to_the_pod_that_resolved_it(string proxy) => lab.TestAsync(async () =>
    {
        var node = proxy == "fabric" ? lab.First : lab.Second;
        await using var pod = await lab.AddPodAsync(node, null);
        await using var neighbor = await lab.AddPodAsync(node, null);
        lab.Server.Apply($$"""
            apiVersion: policy.networking.k8s.io/v1beta1
            kind: ClusterNetworkPolicy
            metadata: {name: {{proxy}} }
            spec:
              tier: Admin
              priority: 10
              subject: {namespaces: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [{{pod.Ns}}, {{neighbor.Ns}}]}]} }
              egress:
              - {action: Accept, to: [{domainNames: [API.example.test.]}], protocols: [{udp: {destinationPort: {number: 9} } }]}
              - {action: Deny, to: [{networks: [198.18.0.0/15, 'fd00:77::/64']}]}
            """);
        await pod.UntilRulesAsync("api.example.test");

        foreach (var v6 in s_families)
        {
            // The transport's family is not the record's.
            var address = await pod.ResolveAsync(ClusterDns(!v6), "aPi.Example.test", v6);

            Assert.True(await pod.ReachesAsync(address));
            Assert.True(await pod.ReachesAsync(address, bytes: 5000));
            Assert.False(await neighbor.ReachesAsync(address, DomainPod.Briefly));
            Assert.Null(await LabTraffic.AskAsync(pod.Namespace, $"{address}", InternetServers.EchoPort, within: DomainPod.Briefly));
            Assert.False(await pod.ReachesAsync(await pod.ResolveAsync(ClusterDns(v6), "other.example.test", v6), DomainPod.Briefly));
        }

        await lab.Api.DeleteAsync(ClusterNetworkPolicyObject.Resource, null, proxy, null, default);
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_first_packet_passes_to_an_address_that_was_just_denied(bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "late.test");
        using var socket = LabDns.Open(pod.Namespace, Address(0, v6), SocketType.Dgram);

        foreach (var number in Enumerable.Range(1000, 200))
        {
            lab.Answer(number, ttl: 300);
            socket.SendTo("denied"u8, new IPEndPoint(Address(number, v6), InternetServers.SinkPort));

            Assert.True(await lab.Internet.ArrivesAsync(socket, await pod.ResolveAsync(Scripted(v6), "late.test", v6)), $"address {number}");
        }
    });

    [SkippableFact]
    public Task Ten_thousand_rounds_with_a_TTL_of_0_and_changing_addresses_lose_no_first_packet() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.rounds.test:9/udp");
        var count = 0;
        lab.Script = query => DnsWire.Answer(query, DnsWire.Address(null, Address(Interlocked.Increment(ref count), DnsWire.QuestionOf(query).IsV6), 0));

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async client =>
        {
            var v6 = client % 2 == 1;
            for (var round = 0; round < 2500; round++)
                Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(Scripted(v6), "a.rounds.test", v6)), $"client {client}, round {round}");
        }));

        Assert.Equal(10_000, count);
    });

    [SkippableTheory]
    [InlineData("fabric", "default.svc.cluster.local svc.cluster.local")]
    [InlineData("kube-proxy", DomainPod.AutopathDomain)]
    public Task The_resolvers_of_glibc_and_Go_work_with_search_domains_and_CNAME_chains(string proxy, string search) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(proxy == "fabric" ? lab.First : lab.Second, "api.example.test:80, edge.cdn.test:80, go.example.test:80");
        await using var unwatched = await lab.AddPodAsync(lab.First, null);
        var resolvConf = $"nameserver {ClusterDns(v6: proxy == "fabric")}\nsearch {search}\noptions ndots:5\n";

        foreach (var (family, name) in new[] { ("-4", "api"), ("-6", "api"), ("-4", "www"), ("-6", "www") })
            Assert.Equal("hello", pod.Run(resolvConf, "curl", "-sS", "--noproxy", "*", family, $"http://{name}.example.test/"));
        Assert.Equal("hello", pod.Run(resolvConf, "env", "-i", "GODEBUG=netdns=go", "KUBECONFIG=/dev/null", Path.Combine(LabKubernetes.Assets, "kubectl"),
            "--server=http://go.example.test", "get", "--raw", "/"));

        var unknown = DnsWire.Query("missing.example.test", v6: false);
        var nxdomain = await LabDns.AskAsync(pod.Namespace, ClusterDns(v6: false), unknown);
        Assert.Equal(await LabDns.AskAsync(unwatched.Namespace, ClusterDns(v6: false), unknown), nxdomain);
        Assert.Equal(3, nxdomain![3] & 0xf);
        Assert.Matches($@"{pod.Name} +api\.example\.test +198\.18\.0\.1 +valid .* NetworkPolicy {pod.Name}, egress-domains", await pod.FabricAsync("domains"));
    });

    [SkippableTheory]
    [InlineData("fabric")]
    [InlineData("kube-proxy")]
    [Trait("Shard", "native")]
    [Trait("Datapath", "both")]
    public Task Fragmented_truncated_and_TCP_answers_count_and_arrive_unchanged(string proxy) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(proxy == "fabric" ? lab.First : lab.Second, "*.example.test");
        await using var unwatched = await lab.AddPodAsync(lab.First, null);

        foreach (var v6 in s_families)
        {
            var truncated = await AskAsync(DnsWire.Query("tcp.example.test", v6), overTcp: false);
            var segmented = await AskAsync(DnsWire.Query("tcp.example.test", v6), overTcp: true);
            var fragmented = await AskAsync(DnsWire.Query("udp.example.test", v6, ednsBytes: 4096), overTcp: false);

            Assert.True(DnsWire.IsTruncated(truncated));
            Assert.All([segmented, fragmented], answer => Assert.InRange(answer.Length, 1600, 20_000));

            async Task<byte[]> AskAsync(byte[] query, bool overTcp)
            {
                var answer = await LabDns.AskAsync(pod.Namespace, ClusterDns(v6), query, overTcp);
                Assert.NotNull(answer);
                Assert.True(await pod.ReachesAsync(DnsWire.AddressesOf(answer)[^1]));
                Assert.Equal(await LabDns.AskAsync(unwatched.Namespace, ClusterDns(v6), query, overTcp), answer);
                return answer;
            }
        }
    });

    [SkippableFact]
    public Task A_NodeLocal_cache_is_trusted_and_works_with_wildcards() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.cache.test");

        Assert.False(await pod.ReachesAsync(await pod.ResolveAsync(NodeLocal, "cache.test", v6: false), DomainPod.Briefly));
        foreach (var v6 in s_families)
            Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(NodeLocal, "a.b.cache.test", v6)));
        foreach (var overTcp in (bool[])[false, true])
        {
            var addresses = DnsWire.AddressesOf(await LabDns.AskAsync(pod.Namespace, NodeLocal, DnsWire.Query("big.cache.test", false, 1, 4096), overTcp));
            Assert.Equal(200, addresses.Count);
            Assert.True(await pod.ReachesAsync(addresses[^1]));
        }
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Malformed_oversized_and_unrelated_messages_reach_the_pod_and_allow_nothing(bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "odd.test");
        var (address, query) = (Address(7, v6), DnsWire.Query("odd.test", v6));
        var record = DnsWire.Address(null, address, 300);
        var large = DnsWire.Answer(query, record, DnsWire.Record(null, 99, 300, new byte[20_000]));
        byte[][] messages =
        [
            DnsWire.Answer(query, record)[..^3], [.. DnsWire.Answer(query, record)[..12], 0xc0, 12, 0, 1, 0, 1], [1], large[..^1],
            DnsWire.Answer(query, DnsWire.Address("unrelated.test", address, 300)),
            DnsWire.Answer(DnsWire.Query("other.test", v6), DnsWire.Address("odd.test", address, 300)),
        ];

        foreach (var message in messages)
        {
            lab.Script = _ => message;
            // Path MTU discovery costs the first large answer.
            await LabDns.AskAsync(pod.Namespace, Scripted(v6), query, within: DomainPod.Briefly);
            Assert.Equal(message, await LabDns.AskAsync(pod.Namespace, Scripted(v6), query));
            Assert.Equal(message, await LabDns.AskAsync(pod.Namespace, Scripted(v6), query, overTcp: true));
        }

        Assert.False(await pod.ReachesAsync(address, DomainPod.Briefly));
        Assert.Matches("fabric_dns_messages_total{result=\"malformed\"} [1-9]", Metrics(lab.First));
    });

    [SkippableFact]
    public Task The_largest_datagrams_end_no_connection_of_the_agent() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "huge.test");
        var connections = Connections();
        Assert.True(connections.Length >= 2);
        lab.Script = _ => new byte[65_480];

        Assert.False(await pod.ReachesAsync(Address(8, v6: false), DomainPod.Briefly, bytes: 65_480));
        for (var attempt = 0; attempt < 2; attempt++)
            await LabDns.AskAsync(pod.Namespace, Scripted(v6: false), DnsWire.Query("huge.test", v6: false), within: DomainPod.Briefly);

        lab.Answer(8, ttl: 30);
        Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(Scripted(v6: false), "huge.test", v6: false)));
        Assert.Equal(connections, Connections());

        // The inodes of the bridge's sockets.
        string[] Connections() => [.. lab.First.Namespace.Run("cat", "/proc/net/unix").Split('\n')
            .Where(line => line.EndsWith($"{EndToEndNode.BridgeName}.mgmt", StringComparison.Ordinal)).Select(line => line.Split(' ')[^2]).Order()];
    });

    [SkippableFact]
    public Task Thousands_of_addresses_fit_and_evictions_are_counted_for_the_pod_alone() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.Second, "*.s3.test");
        await using var neighbor = await lab.AddPodAsync(lab.Second, "*.s3.test");
        lab.Answer(1, ttl: 300);
        await neighbor.ResolveAsync(Scripted(v6: false), "bucket.s3.test", v6: false);

        for (var first = 1; first <= MaxAddresses + 1; first += 1000)
        {
            Assert.True(first == 1 || await pod.ReachesAsync(Address(1, v6: false)));
            byte[][] records = [.. Enumerable.Range(first, 1000).Select(number => DnsWire.Address(null, Address(number, v6: false), 300))];
            lab.Script = query => DnsWire.Answer(query, records);
            Assert.NotNull(await LabDns.AskAsync(pod.Namespace, Scripted(v6: false), DnsWire.Query("bucket.s3.test", v6: false), overTcp: true));
            Assert.True(await pod.ReachesAsync(Address(first + 999, v6: false)));
        }

        await UntilAsync(async () => !await pod.ReachesAsync(Address(1, v6: false), DomainPod.Briefly), "the oldest address is evicted");
        Assert.True(await neighbor.ReachesAsync(Address(1, v6: false)));
        Assert.Contains("fabric_dns_evictions_total{limit=\"addresses\"} 1000\n", Metrics(lab.Second), StringComparison.Ordinal);
        Assert.Contains($"pod {pod.Name} had DNS answers evicted", await pod.FabricAsync("status"), StringComparison.Ordinal);
        await UntilAsync(async () => (await pod.FabricAsync("why", pod.Name, "198.18.0.1"))
            .Contains("The answer for bucket.s3.test was evicted at", StringComparison.Ordinal), "why names the eviction");
    });

    [SkippableFact]
    public Task A_flood_of_denied_packets_and_lookups_costs_another_pod_no_answer() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.flood.test");
        await using var flooder = await lab.AddPodAsync(lab.First, "*.flood.test");
        var count = 0;
        lab.Script = query => DnsWire.Answer(query, DnsWire.Address(null, Address(1 + Interlocked.Increment(ref count) % 60_000, v6: false), 300));
        using var denied = LabDns.Open(flooder.Namespace, IPAddress.Any, SocketType.Dgram);
        var (lookup, resolver) = (DnsWire.Query("a.flood.test", v6: false), new IPEndPoint(IPAddress.Parse(Scripted(v6: false)), 53));

        for (var round = 0; round < 100; round++)
        {
            // Bursts that the sockets' buffers hold: beyond them, the userspace datapath loses any pod's packets.
            for (var packet = 0; packet < 50; packet++)
            {
                denied.SendTo(new byte[1000], new IPEndPoint(IPAddress.Parse("198.19.0.1"), 1));
                denied.SendTo(lookup, resolver);
            }

            Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(Scripted(v6: false), "b.flood.test", v6: false)), $"round {round}");
        }
    });

    [SkippableFact]
    public Task A_pod_with_a_backlog_is_throttled_in_the_switch_and_recovers() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.backlog.test");
        await using var flooder = await lab.AddPodAsync(lab.First, "*.backlog.test");
        var count = 0;
        // Many new addresses in each answer, so that the backlog does not depend on this machine's speed.
        lab.Script = query => DnsWire.Answer(query,
            [.. Enumerable.Range(0, 20).Select(_ => DnsWire.Address(null, Address(1 + Interlocked.Increment(ref count) % 60_000, v6: false), 300))]);
        using var socket = LabDns.Open(flooder.Namespace, IPAddress.Any, SocketType.Dgram);
        var (lookup, resolver) = (DnsWire.Query("a.backlog.test", v6: false), new IPEndPoint(IPAddress.Parse(Scripted(v6: false)), 53));

        await UntilAsync(async () =>
        {
            for (var round = 0; round < 10; round++)
            {
                for (var packet = 0; packet < 50; packet++)
                    socket.SendTo(lookup, resolver);
                await pod.ResolveAsync(Scripted(v6: false), "b.backlog.test", v6: false);
            }
            return Throttles().Any(flow => !flow.Contains("n_packets=0,", StringComparison.Ordinal));
        }, "the flood passes a throttle");

        await UntilAsync(() => Task.FromResult(!Throttles().Any()), "the throttle has expired");
        Assert.True(await flooder.ReachesAsync(await flooder.ResolveAsync(Scripted(v6: false), "c.backlog.test", v6: false)));

        IEnumerable<string> Throttles() => lab.First.Ovs.Ofctl("-O", "OpenFlow15", "dump-flows", EndToEndNode.BridgeName, "table=152").Split('\n')
            .Where(flow => flow.Contains("hard_timeout=", StringComparison.Ordinal));
    });
}
