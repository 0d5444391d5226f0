using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Cli.Tests;

/// <summary>Answers that depend on what the client dialled, and on where its packets ended.</summary>
[Trait("Feature", "diagnosis")]
public sealed class DialledAddressTests : WorkloadIncidentTestBase
{
    private static readonly string[] s_viaService = ["deploy/web", "svc/db"];
    private static readonly TrafficEnd s_outside = Flows.External("203.0.113.7");

    [Fact]
    public async Task A_former_ClusterIP_is_not_blamed_on_the_proxy()
    {
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        PassMinutes(1);
        await RecordServiceAsync(DbService with { Addresses = [ServiceAddress.Parse("10.96.0.77")] }, Ready(Flow.Target));
        PassMinutes(1);
        Record(TrafficOutcome.Unanswered, 3, Flow with { Target = Flows.External("10.96.0.9"), Port = 80, Service = Flows.Service });

        await AssertSaysAsync(s_viaService, "it still uses 10.96.0.9, a former address of Service shop/db");
    }

    [Fact]
    public async Task A_headless_Service_does_not_translate_its_port()
    {
        await RecordServiceAsync(DbService with { Addresses = [] }, Ready(Flow.Target));
        PassMinutes(1);
        Record(TrafficOutcome.Refused, 3, Flow with { Port = 80 });

        await AssertSaysAsync(s_viaService, "is headless, so nothing translates its port 80 to the pods' port 5432");
    }

    [Fact]
    public async Task A_client_that_dials_the_endpoints_itself_counts_for_the_Service()
    {
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        PassMinutes(1);
        Record(TrafficOutcome.Refused, 3, Flow);

        await AssertSaysAsync(s_viaService, "shop/db refuses connections to tcp/5432");
    }

    [Theory]
    [InlineData("db", true, "the headless Service shop/db publishes only ready pods")]
    [InlineData("db.shpo.svc", false, "namespace shpo has no Service db")]
    public async Task A_failed_lookup_is_explained_by_the_Service(string name, bool isHeadless, string reason)
    {
        await RecordServiceAsync(isHeadless ? DbService with { Addresses = [] } : DbService,
            new EndpointRecord(Flow.Target.Address, isHeadless ? EndpointState.Unready : EndpointState.Ready));
        PassMinutes(1);
        Record(TrafficOutcome.DnsError, 3, Flow with { Protocol = PortRange.Udp, Port = 53, Lookup = new(name, "NXDOMAIN") });

        await AssertSaysAsync(["deploy/web"], reason);
        await AssertSaysAsync(["deploy/web", $"http://{name}"], reason);
    }

    [Theory]
    [InlineData("203.0.113.53", true)]
    [InlineData("2001:db8::53", true)]
    [InlineData("169.254.20.10", false)]
    [InlineData("fd00:20::10", false)]
    public async Task Another_resolver_than_the_clusters_is_blamed_unless_it_may_be_a_cache_on_the_node(string resolver, bool isBlamed)
    {
        var dns = new ServiceRecord("kube-system", "kube-dns", [ServiceAddress.Parse("10.96.0.10")], [new PortRecord("", PortRange.Udp, 53)], null);
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Services = [dns with { IsClusterDns = true }] });
        PassMinutes(1);
        Record(TrafficOutcome.DnsError, 3,
            Flow with { Target = Flows.External(resolver), Protocol = PortRange.Udp, Port = 53, Lookup = new("db.shop.svc", "NXDOMAIN") });

        await AssertSaysAsync(["deploy/web"], isBlamed ? $"the client asks {resolver}, which is not the cluster's DNS" : "Service shop/db exists.");
    }

    [Theory]
    [InlineData(NetworkErrorKind.NotForwarded, "its packets to 203.0.113.7 are dropped on")]
    [InlineData(NetworkErrorKind.Forwarded, "and left it as 192.0.2.1")]
    [InlineData(NetworkErrorKind.ReplyLost, "and don't get from there to the pod")]
    [InlineData(NetworkErrorKind.IcmpProhibited, "a firewall at 192.0.2.1 rejects it")]
    public async Task The_node_says_how_far_packets_to_the_outside_got(NetworkErrorKind kind, string phrase)
    {
        Record(kind == NetworkErrorKind.IcmpProhibited ? TrafficOutcome.Unreachable : TrafficOutcome.Unanswered, 3, Flow with { Target = s_outside });
        var error = new NetworkError(kind, Flow.Source.Address, Clock.Now, Clock.Now, 3)
        {
            Peer = s_outside.Address, Port = Flow.Port, Sender = kind == NetworkErrorKind.NotForwarded ? null : IpAddress.Parse("192.0.2.1"),
        };
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Errors = [error] });

        await AssertSaysAsync(["deploy/web", "203.0.113.7:5432"], phrase);
    }

    [Fact]
    public async Task An_outside_address_within_the_pod_range_is_named() =>
        await AssertSaysAsync(["deploy/web", "10.244.99.7:443"], "10.244.99.7 lies in the cluster's pod range");

    [Fact]
    public async Task A_route_into_a_local_bridge_is_named()
    {
        Record(TrafficOutcome.Unreachable, 3, Flow with { Target = s_outside });
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Routes = [new RouteScan(Clock.Now, s_outside.Address, "docker0", IsBridge: true)] });

        await AssertSaysAsync(["deploy/web", "203.0.113.7:5432"], "routes 203.0.113.7 to its local bridge docker0");
    }

    [Fact]
    public async Task A_node_and_its_hostNetwork_pod_are_clients()
    {
        var agent = new PodRecord(Clock.Now, "shop", "shipper-x2v4k") { HostNetwork = new HostNetworkUse("") };
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Pods = [agent] });
        PassMinutes(1);
        Record(TrafficOutcome.Refused, 3, Flow with { Source = new TrafficEnd(NodeA.Vtep, TrafficEndKind.Node, NodeA.Name), Target = s_outside });

        await AssertSaysAsync([$"node/{NodeA.Name}", "203.0.113.7:5432"], "203.0.113.7 refuses connections");
        await AssertSaysAsync(["ds/shipper", "203.0.113.7:5432"], "uses its node's network");
    }

    private async Task AssertSaysAsync(string[] question, string phrase)
    {
        var text = (await AskAsync(question)).Stdout;
        Assert.True(text.StartsWith('✗') && text.Contains(phrase, StringComparison.Ordinal), text);
    }
}
