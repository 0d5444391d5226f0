using System.Collections.Concurrent;
using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

[Trait("Feature", "diagnosis")]
public sealed class NameResolverTests
{
    private static readonly DateTimeOffset s_since = new(2026, 5, 4, 2, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(1000, -5, 1)]
    [InlineData(1000, 5, 1000)]
    [InlineData(32, -5, 32)]
    public async Task A_large_cluster_is_searched_only_if_a_pod_may_have_had_a_predecessor(int nodes, int startMinute, int asked)
    {
        var pod = new ConnectionEnd(new NodeName("n7"), "shop/db-0", [IpAddress.Parse("10.244.7.3")], Period.Since(s_since.AddMinutes(startMinute)));
        var cluster = new OnePodCluster(nodes, pod);

        var found = await new NameResolver(cluster).ResolveSourceAsync(EndpointName.Parse("sts/db", "shop"));

        Assert.Equal((pod, asked), (Assert.Single(found.Instances), cluster.Asked.Distinct().Count()));
    }

    [Fact]
    public async Task A_name_without_a_kind_does_not_search_a_large_cluster()
    {
        var pod = new ConnectionEnd(new NodeName("n7"), "shop/db-0", [IpAddress.Parse("10.244.7.3")], Period.Always);
        var cluster = new OnePodCluster(1000, pod);
        var (names, name) = (new NameResolver(cluster), EndpointName.Parse("db", "shop"));

        Assert.Equal(pod, Assert.Single((await names.ResolveSourceAsync(name)).Instances));
        Assert.Equal("Service shop/db", (await names.ResolveTargetAsync(name, null, [])).Name);
        Assert.Equal(["n0", "n7"], cluster.Asked.Select(node => node.Value).Distinct().Order());
    }

    private sealed class OnePodCluster(int size, ConnectionEnd pod) : EvidenceSource(
        [.. Enumerable.Range(0, size).Select(i => new KnownNode(new NodeName($"n{i}"), [], []))],
        new EvidenceQuery(s_since, null), s_since.AddHours(1), default)
    {
        public ConcurrentBag<NodeName> Asked { get; } = [];

        public override bool IsLive => true;

        public override Task<ImmutableArray<ConnectionEnd>> CurrentPodsAsync(string ns) =>
            Task.FromResult<ImmutableArray<ConnectionEnd>>(ns == pod.Namespace ? [pod] : []);

        protected override Task<T> ReadAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
        {
            Asked.Add(node);
            object answer = route.Path == EvidenceRoutes.Service.Path
                ? new ServiceTimeline(s_since, [new ServiceVersion(Period.Always, new ServiceRecord("shop", "db", [], []))], [], [], [])
                : new PodList(node == pod.Node ? [pod] : []);
            return Task.FromResult((T)answer);
        }

        protected override Task<string> FindJournalAsync(NodeName node) => throw new NotSupportedException();
    }
}
