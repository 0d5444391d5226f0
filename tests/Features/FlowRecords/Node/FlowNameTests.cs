using System.Collections.Immutable;
using System.Text.Json;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.Services;
using Microsoft.Extensions.Time.Testing;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class FlowNameTests
{
    [Fact]
    public async Task A_connection_is_named_after_the_pod_that_had_the_address_at_its_own_time()
    {
        var (time, successor) = (new FakeTimeProvider(Noon), Db with { Pod = "cache-0" });
        PodAddressOwner[] pods = [new(null, Db)];
        var namer = new FlowNamer(new RemotePodNames(
            (_, _, _) => Task.FromResult(JsonSerializer.SerializeToUtf8Bytes(new PodNamesResult([.. pods]), PodNamesJson.Default.PodNamesResult)), time));
        Assert.Equal(["db-0"], await NamesAsync((0, 0)));

        time.Advance(TimeSpan.FromSeconds(10));
        pods = [new(null, successor), new(null, Db) { GoneFor = TimeSpan.FromSeconds(6) }];

        Assert.Equal(["db-0", null, "cache-0"], await NamesAsync((1, 3), (2, 8), (8, 10)));

        async Task<IEnumerable<string?>> NamesAsync(params (int First, int Last)[] seconds) => (await namer.ResolveNamesAsync(A,
            [.. seconds.Select(s => Record(Direct with { Target = Unnamed(Db) }) with { First = Noon.AddSeconds(s.First), Last = Noon.AddSeconds(s.Last) })],
            default)).Select(record => record.Flow.Target.Pod);
    }

    [Theory]
    [InlineData("198.51.100.7", false)]
    [InlineData("10.244.1.99", true)]
    public void Connections_without_room_are_lost_only_for_their_namespaces_if_those_are_known(string target, bool isUnknown)
    {
        var bridge = PolicyStates.BridgeOf(PipelineExample.Network);
        var sums = new ConnectionSums(A, new FakeTimeProvider(Noon)) { DefaultZone = bridge.ConntrackZone, InternalCidrs = bridge.ClusterCidrs };
        foreach (var port in Enumerable.Range(1, 20_000))
            sums.Add(new((ushort)bridge.ConntrackZone, PortRange.Tcp, Web.Address, IpAddress.Parse(target), (ushort)port), new TrafficCounts(1), Noon);
        var pods = ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty.Add((null, Web.Address), Web);
        var resolver = new FlowResolver(A, []);
        var state = PolicyStates.Of(bridge) with { Agent = new NodeEvent.AgentStarted(A, "uid", 1, "1", "boot", NewBoot: false) };
        Assert.NotEmpty(resolver.Resolve(sums.Drain(), new NodeSnapshot(state, pods, AuditedPolicies.None)));

        var (key, sum) = Assert.Single(sums.TakeLostRoutes());

        Assert.Equal(isUnknown ? null : Web.Namespace, FlowNamespaces.Of(resolver.Outline(key, sum).Flow)?.Single());
    }

    [Fact]
    public void A_client_that_kube_proxy_masquerades_is_recorded_once_and_with_its_own_address()
    {
        var bridge = PolicyStates.BridgeOf(PipelineExample.Network);
        var pods = ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty.Add((null, Web.Address), Web);
        var (client, gateway, nodeIp) = (IpAddress.Parse("198.51.100.7"), bridge.PodCidrs[0].At(1), IpAddress.Parse("192.0.2.1"));
        var resolver = new FlowResolver(A, []);
        ConnectionKey[] entries =
        [
            new((ushort)bridge.ConntrackZone, PortRange.Tcp, gateway, Web.Address, 8080),
            new(0, PortRange.Tcp, client, Web.Address, 8080) { OriginalTarget = (nodeIp, 30080), TranslatedSource = gateway },
        ];

        var records = resolver.Resolve(entries.ToDictionary(key => key, _ => new ConnectionSum(Noon, Noon, new(1))),
            new NodeSnapshot(PolicyStates.Of(bridge), pods, AuditedPolicies.None)).ToList();

        var flow = Assert.Single(records.Select(resolver.WithoutTranslated).OfType<TrafficRecord>()).Flow;
        Assert.Equal((client, gateway, nodeIp), (flow.Source.Address, flow.TranslatedSource!.Value, flow.RequestedAddress));
    }

    [Fact]
    public void An_external_client_that_enters_here_and_at_another_node_is_counted_once_for_each_connection()
    {
        var bridge = PolicyStates.BridgeOf(PipelineExample.Network);
        var pods = ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty.Add((null, Web.Address), Web);
        var (client, nodeIp, resolver) = (IpAddress.Parse("198.51.100.7"), IpAddress.Parse("192.0.2.1"), new FlowResolver(A, []));
        var inBridge = new ConnectionKey((ushort)bridge.ConntrackZone, PortRange.Tcp, client, Web.Address, 8080);
        var sums = new Dictionary<ConnectionKey, ConnectionSum>
        {
            [inBridge with { Zone = 0, OriginalTarget = (nodeIp, 30080) }] = new(Noon, Noon, new(2)),
            [inBridge] = new(Noon, Noon, new(2)),
            [inBridge with { Mark = 1u << ServiceLayout.CtRelayed.Offset }] = new(Noon, Noon, new(3)),
        };

        var here = resolver.Resolve(sums, new NodeSnapshot(PolicyStates.Of(bridge), pods, AuditedPolicies.None)).ToList()
            .Select(resolver.WithoutTranslated).OfType<TrafficRecord>().ToList();
        var atOtherNode = Record(here[0].Flow with { Service = here[0].Flow.Service! with { Address = IpAddress.Parse("192.0.2.2") } }, 3, B);

        Assert.Equal(["198.51.100.7 192.0.2.1 2", "198.51.100.7 192.0.2.2 3"], TrafficMerge.Merge([.. here, atOtherNode])
            .Select(record => $"{record.Flow.Source} {record.Flow.RequestedAddress} {record.Counts.Connections}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_ClusterIP_that_the_node_has_is_recorded_as_the_node()
    {
        var local = Service.Address!.Value;
        var bridge = PolicyStates.BridgeOf(PipelineExample.Network) with { ServiceCidrs = [Cidr.Parse("10.96.0.0/12")], NodeAddresses = [local] };
        var state = PolicyStates.Of(bridge) with { Agent = new NodeEvent.AgentStarted(A, "uid", 1, "0.1.0", "boot", NewBoot: false) };
        var pods = ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty.Add((null, Web.Address), Web);
        var key = new ConnectionKey((ushort)bridge.ConntrackZone, PortRange.Udp, Web.Address, local, 53);

        var flow = Assert.Single(new FlowResolver(A, []).Resolve(
            new Dictionary<ConnectionKey, ConnectionSum> { [key] = new(Noon, Noon, new(1)) }, new NodeSnapshot(state, pods, AuditedPolicies.None))).Flow;

        Assert.Equal((TrafficEndKind.Node, true, null), (flow.Target.Kind, flow.HasEndpoint, flow.Service));
    }

    [Fact]
    public void A_ClusterIP_is_no_external_target_and_no_policy_is_said_to_deny_it()
    {
        var isolated = new PodPolicies("shop", "web-1", null, AwaitsPolicies: false, IsIngressIsolated: false, IsEgressIsolated: true, []);
        var bridge = PolicyStates.BridgeOf(PipelineExample.Network) with { ServiceCidrs = [Cidr.Parse("10.96.0.0/12")] };
        var state = PolicyStates.Of(bridge).With(PolicyState.Empty.Apply(1, new PoliciesChanged("", [], [], [], [], [isolated], [])));
        var now = new NodeSnapshot(state, ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty.Add((null, Web.Address), Web), AuditedPolicies.None);
        var (resolver, clusterIp) = (new FlowResolver(A, []), Service.Address!.Value);

        var toHost = Assert.Single(Resolve(new ConnectionKey((ushort)bridge.ConntrackZone, PortRange.Tcp, Web.Address, clusterIp, 80), new(1))).Flow;
        Assert.Equal((false, TrafficVerdict.Allowed, false), (toHost.HasEndpoint, toHost.Verdict, resolver.IsTranslatedByHost(toHost)));

        // After a restart, the host's entry is only listed, and is idle.
        Assert.Empty(Resolve(new ConnectionKey(0, PortRange.Tcp, Web.Address, Db.Address, 5432) { OriginalTarget = (clusterIp, 80) }, default));
        Assert.True(resolver.IsTranslatedByHost(toHost));

        List<TrafficRecord> Resolve(ConnectionKey key, TrafficCounts counts) =>
            [.. resolver.Resolve(new Dictionary<ConnectionKey, ConnectionSum> { [key] = new(Noon, Noon, counts) }, now)];
    }
}
