using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.IpPools;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>The client's node is switched off and gets the out-of-service taint, so its journal never ends the pod. A third node runs the new one.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class SwitchedOffNodeTests : WorkloadIncidentTestBase
{
    private const string Web = "pods app=web in namespace shop";

    private DateTimeOffset _switchedOffAt;

    [Fact]
    public async Task A_pod_that_Kubernetes_has_deleted_is_no_failing_client()
    {
        await using var nodeC = await ReplaceClientAsync();

        var result = await DiagnoseAsync(nodeC, new ConnectionEnd(nodeC.Name, $"shop/{Successor}", [], Period.Since(_switchedOffAt.AddMinutes(6))));

        Assert.Equal((DiagnosisStatus.Works, 0, 0), (result.Status, result.Incidents.Length, result.Caveats.Count()));
    }

    [Fact]
    public async Task Without_the_API_server_the_answer_is_unknown_and_blames_no_policy()
    {
        await using var nodeC = await ReplaceClientAsync();

        var result = await DiagnoseAsync(nodeC);

        Assert.Equal((DiagnosisStatus.Unknown, 0), (result.Status, result.Incidents.Length));
    }

    [Fact]
    public async Task A_pod_whose_claim_has_moved_no_longer_stands_in_for_its_address()
    {
        var address = IpAddress.Parse("10.60.0.2");
        await using var nodeC = await AddNodeAsync();
        await NodeA.DetachAsync($"shop/{Client}");
        await RouteAsync([NodeA, NodeB, nodeC], 1, to: NodeA, from: null);
        await NodeA.AttachAsync("shop/queue-0", address);
        _switchedOffAt = Clock.Now;
        PassMinutes(5);
        await RouteAsync([NodeB, nodeC], 2, to: nodeC, from: NodeA);
        await nodeC.AttachAsync("shop/queue-0", address);
        Connect(nodeC, Flows.Pod("queue-0", $"{address}", nodeC.Name));

        var result = await DiagnoseAsync(nodeC, "sts/queue");

        Assert.Equal((DiagnosisStatus.Works, 0), (result.Status, result.Incidents.Length));

        async Task RouteAsync(WrittenNode[] nodes, long number, WrittenNode to, WrittenNode? from)
        {
            var pool = new IpPool("fixed", PoolAllocation.Persistent,
                [new NetworkSubnet(Cidr.Parse("10.60.0.0/24"), IpAddress.Parse("10.60.0.1"), [], 28)], new PoolSelection("team=shop", Priority: 10), false);
            foreach (var node in nodes)
            {
                var stream = IpPoolsChanged.Stream(node.Name);
                var change = new IpPoolsChanged([pool], [], [RouteTo(to)], from is null ? [] : [RouteTo(from)]) { Source = stream, SequenceNr = number };
                await node.ProgramAsync(await node.HappenAsync(ClusterObserver.Id(stream), change));
            }
        }

        RoutedPrefix RouteTo(WrittenNode node) => new(new Cidr(address, 32), node.Name, "fixed", "shop/queue-0");
    }

    [Fact]
    public async Task An_address_that_has_moved_has_one_owner()
    {
        var (pool, address) = (AddressPool.Id("fixed", isV6: false), IpAddress.Parse("10.60.0.2"));
        foreach (var node in new[] { NodeA, NodeB })
        {
            PassMinutes(5);
            await node.HappenAsync(pool, new PoolEvent.AddressAllocated(node.State.Ports.Keys.Single(), address, WasQuarantined: false));
        }

        var run = await CliBinary.RunAsync("/nonexistent.sock", "ip", "history", $"{address}", "--journal", NodeA.Path, "--journal", NodeB.Path);

        Assert.Matches(@"\n.*02:05:00.*02:10:00.*node-a.*the address moved to node-b.*\n.*02:10:00.*still.*node-b", run.Stdout);
    }

    private async Task<WrittenNode> AddNodeAsync()
    {
        var nodeC = await WrittenNode.MakeAsync(3, Clock);
        await nodeC.OpenTunnelAsync(NodeB);
        await NodeB.OpenTunnelAsync(nodeC);
        return nodeC;
    }

    private async Task<WrittenNode> ReplaceClientAsync()
    {
        var nodeC = await AddNodeAsync();
        var former = new PolicyPeer(new Cidr(Flow.Source.Address, 32));
        await LockAsync("db-0", Allow("tcp/5432", Web), new PeerSetChanged(Web, [former], []));
        PassMinutes(1);
        Record(TrafficOutcome.Established, 3, Flow);
        _switchedOffAt = Clock.Now;
        PassMinutes(5);
        await ChangePeersAsync($"pod shop/{Client} was deleted", new PeerSetChanged(Web, [], [former]));
        PassMinutes(1);
        var successor = await StartAsync(nodeC, Successor);
        await ChangePeersAsync($"pod shop/{Successor} changed", SamplePolicies.Set(Web, $"{successor.Address}/32"));
        Connect(nodeC, successor);
        return nodeC;

        Task ChangePeersAsync(string reason, PeerSetChanged set) => NodeB.ChangePoliciesAsync(new PoliciesChanged(reason, [], [], [set], [], [], []));
    }

    private void Connect(WrittenNode node, TrafficEnd client)
    {
        PassMinutes(1);
        var outcomes = TrafficOutcomes.Of(TrafficOutcome.Established, new OutcomeCount(3, Clock.Now, Clock.Now));
        Write(node, [Flows.Record(Flow with { Source = client }, 3, node.Name, Clock.Now) with { Outcomes = outcomes }]);
    }

    private Task<DiagnosisResult> DiagnoseAsync(WrittenNode nodeC, params ConnectionEnd[] currentPods) => DiagnoseAsync(nodeC, "deploy/web", currentPods);

    private async Task<DiagnosisResult> DiagnoseAsync(WrittenNode nodeC, string client, params ConnectionEnd[] currentPods)
    {
        var source = new ArchivedEvidence([NodeB, NodeA, nodeC], [.. currentPods], Clock.Now);
        await source.OpenAsync(NodeA.Name, _switchedOffAt);
        return await ConnectionDiagnosis.DiagnoseAsync(source, client, "sts/db:5432", ("shop", true), null, null);
    }

    /// <summary>A live cluster in which the archive stands in for one member.</summary>
    private sealed class ArchivedEvidence(WrittenNode[] written, ImmutableArray<ConnectionEnd> currentPods, DateTimeOffset now) : EvidenceSource(
        [.. written.Select(node => new KnownNode(node.Name, [node.Vtep], [node.PodCidr]))], new EvidenceQuery(now.AddHours(-1), null), now, default)
    {
        public Task OpenAsync(NodeName dead, DateTimeOffset end)
        {
            SetEvidenceEnd(dead, end, isMember: true);
            return ReadPrefixesAsync();
        }

        public override Task<ImmutableArray<ConnectionEnd>> CurrentPodsAsync(string ns) => Task.FromResult(currentPods);

        protected override Task<string> FindJournalAsync(NodeName node) => Task.FromResult(written.Single(other => other.Name == node).Path);
    }
}
