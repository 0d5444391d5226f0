using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Cli.Tests;

/// <summary>Where <c>fabric why</c> leads a connection to a Service or a host port, and as whom. The first node is in the zone east.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class RealEndsTests : WorkloadIncidentTestBase
{
    private const string Outsider = "198.51.100.7";

    private static readonly ServiceRecord s_nodePort = DbService with { Ports = [new PortRecord("", PortRange.Tcp, 80, 30080)] };

    private readonly Dictionary<NodeName, long> _lastChange = [];

    [Theory]
    [InlineData("east", "west", false)]
    [InlineData("west", "east", true)]
    [InlineData("north", "west", true)]
    [InlineData("east", null, true)]
    public async Task A_locked_endpoint_matters_only_if_topology_hints_lead_the_client_to_it(string openZone, string? lockedZone, bool isDenied)
    {
        await UpgradeAsync();
        var open = await StartAsync(NodeB, "db-1");
        await RecordServiceAsync(DbService, InZone(open, openZone), InZone(Flow.Target, lockedZone));
        await LockAsync();

        Assert.Equal(isDenied, (await DiagnoseAsync("deploy/web", "svc/db")).Contains("policy", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_denial_begins_when_the_last_endpoint_of_the_clients_zone_goes()
    {
        await UpgradeAsync();
        await RecordServiceAsync(DbService, InZone(await StartAsync(NodeB, "db-1"), "east"), InZone(Flow.Target, "west"));
        await LockAsync();
        PassMinutes(5);
        await RecordServiceAsync(DbService, InZone(Flow.Target, "west"));

        Assert.StartsWith("fails, policy 02:05-", await DiagnoseAsync("deploy/web", "svc/db"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rule_for_a_client_holds_at_another_nodes_node_port_since_the_upgrade(bool isPod)
    {
        var (client, entry) = isPod ? ($"{Flow.Source.Address}", NodeB) : (Outsider, NodeA);
        await RecordServiceAsync(s_nodePort, Ready(Flow.Target));
        await LockAsync("db-0", Allow("tcp/5432", "client"), SamplePolicies.Set("client", $"{client}/32"));
        string[] question = [client, $"{entry.Vtep}:30080"];
        Assert.Contains("because a node masquerades it", (await AskAsync(question)).Stdout, StringComparison.Ordinal);

        PassMinutes(5);
        await UpgradeAsync();

        Assert.Matches("^[a-zA-Z]+, policy 02:00-02:05 0$", await DiagnoseAsync(question));
    }

    [Fact]
    public async Task A_denied_external_client_gets_a_rule_for_its_own_address()
    {
        await UpgradeAsync();
        RecordLabels(NodeB, Flow.Target);
        await RecordServiceAsync(s_nodePort, Ready(Flow.Target));
        await LockAsync();
        PassMinutes(1);
        RecordDenied(Flow with { Source = Flows.External(Outsider), Service = new TrafficService("shop/db", NodeA.Vtep, 30080) });

        Assert.Equal("fails, policy 02:00- 3", await DiagnoseAsync(Outsider, $"{NodeA.Vtep}:30080"));
        Assert.Contains($"cidr: \"{Outsider}/32\"", (await AskAsync(Outsider, $"{NodeA.Vtep}:30080")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pod_at_a_host_port_is_judged_by_the_pod_behind_it()
    {
        await UpgradeAsync();
        var hostPort = new PodHostPort(new HostPort(8126, 5432, "tcp", null), Flow.Target.Address);
        await ChangeAsync(NodeB, new ServicesChanged("", [], [], []) { HostPorts = [hostPort] });
        RecordLabels(NodeA, Flow.Source);
        RecordLabels(NodeB, Flow.Target);
        await LockAsync();
        PassMinutes(1);
        RecordDenied(Flow with { Service = new TrafficService(null, NodeB.Vtep, 8126) });

        Assert.Equal("fails, policy 02:00- 3", await DiagnoseAsync("deploy/web", $"{NodeB.Vtep}:8126"));
        Assert.Contains("port: 5432", (await AskAsync("deploy/web", $"{NodeB.Vtep}:8126")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_ClusterIP_that_the_clients_node_has_does_not_lead_to_the_Services_endpoints()
    {
        await UpgradeAsync();
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        await LockAsync();
        PassMinutes(1);
        Assert.StartsWith("fails, policy", await DiagnoseAsync("deploy/web", "svc/db"), StringComparison.Ordinal);

        var ownNode = new TrafficEnd(DbService.Addresses[0].Address, TrafficEndKind.Node, NodeA.Name);
        Record(TrafficOutcome.Established, 1, new TrafficFlow(Flow.Source, ownNode, PortRange.Tcp, 80));

        Assert.DoesNotContain("policy", await DiagnoseAsync("deploy/web", "svc/db"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TrafficPolicy.Cluster, true, "NetworkPolicy shop/lock")]
    [InlineData(TrafficPolicy.Local, true, "NetworkPolicy shop/lock")]
    [InlineData(TrafficPolicy.Local, false, "has none of its endpoints")]
    public async Task A_trace_follows_a_pod_through_another_nodes_node_port(TrafficPolicy policy, bool isOnPeer, string expected)
    {
        await UpgradeAsync();
        var endpoint = isOnPeer ? new ServiceEndpoint(Flow.Target.Address, 5432) : ServiceEndpoint.Parse($"{Flow.Source.Address}:5432 local");
        var frontend = new ServiceFrontend(1, "shop", "db", "", PortRange.Tcp, 80, DbService.Addresses, 30080, [endpoint]) { ExternalPolicy = policy };
        await ChangeAsync(NodeA, new ServicesChanged("", [frontend], [], []));
        await LockAsync();

        var run = await CliBinary.RunAsync(
            "/nonexistent.sock", "trace", $"shop/{Client}", $"{NodeB.Vtep}", "--port", "30080", "--journal", NodeA.Path, "--journal", NodeB.Path);

        Assert.Contains(expected, run.Stdout, StringComparison.Ordinal);
    }

    private static EndpointRecord InZone(TrafficEnd pod, string? zone) => Ready(pod) with { Hints = zone is null ? null : new TopologyHints([zone], []) };

    private async Task UpgradeAsync()
    {
        foreach (var (node, zone) in new[] { (NodeA, "east"), (NodeB, "west") })
            await ChangeAsync(node, new ServicesChanged("", [], [], []) { Scope = ServiceScope.Pods, HasSynced = true, Profile = new(true, zone) });
    }

    private Task ChangeAsync(WrittenNode node, ServicesChanged change) => WrittenFeatureJournal.AppendAsync(
        ServiceHistory.Instance, node, _lastChange[node.Name] = _lastChange.GetValueOrDefault(node.Name) + 1, Clock.Next(), change);
}
