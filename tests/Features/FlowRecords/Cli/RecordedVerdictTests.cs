using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests.Traffic;

/// <summary><c>observe --why</c> and <c>why</c> must agree with the verdicts that flow records have.</summary>
[Trait("Feature", "flow-records")]
public sealed class RecordedVerdictTests
{
    private static readonly IpAddress s_external = IpAddress.Parse("192.0.2.10");

    [Fact]
    public async Task Why_has_each_records_verdict_and_omits_no_denial()
    {
        for (var seed = 1; seed <= 12; seed++)
        {
            var (random, clock) = (new Random(seed), new WrittenClock());
            await using WrittenNode a = await WrittenNode.MakeAsync(1, clock), b = await WrittenNode.MakeAsync(2, clock);
            await a.OpenTunnelAsync(b);
            await b.OpenTunnelAsync(a);
            await a.AttachAsync("shop/web");
            var since = clock.Next();
            // The first policy is there before its pod.
            var (records, peers) = (new List<TrafficRecord>(), new[] { PodOn(a).Address, a.PodCidr.At(1), s_external });
            await b.ChangePoliciesAsync(Allow(b, random.GetItems(peers, 1)));
            clock.Pass(TimeSpan.FromMinutes(1));
            await b.AttachAsync("shop/db");
            TrafficFlow[] flows =
            [
                new(PodOn(a), PodOn(b), PortRange.Tcp, 5432),
                new(new TrafficEnd(s_external, TrafficEndKind.External), PodOn(b), PortRange.Tcp, 5432) { TranslatedSource = peers[1] },
            ];
            for (var step = 0; step < 5; step++)
            {
                clock.Pass(TimeSpan.FromMinutes(3));
                records.AddRange(flows.Select(flow => Record(b, flow, clock.Next())));
                await b.ChangePoliciesAsync(Allow(b, random.GetItems(peers, random.Next(3))));
            }

            await using var journals = await JournalSet.OpenAsync([a.Path, b.Path], default);
            foreach (var record in records)
            {
                var (source, target) = TrafficFormat.EndpointArguments(record.Flow);
                var question = new PacketQuery(End(source), End(target), PacketProtocol.Tcp, 5432, IsEstablished: false);
                var outcomes = await PacketReplay.ListOutcomesAsync(journals.Histories, [question], since, null, default);
                var told = outcomes[question].Last(outcome => outcome.From <= record.Last).Exchange;
                Assert.True(record.Flow.Verdict == TrafficVerdict.Allowed ? told.IsAnswered : told.Fault is PacketOutcome.Dropped { PolicyVerdict: not null },
                    $"seed {seed}: {record.Flow.Source} was {record.Flow.Verdict} at {record.Last:T}, but why says: {told}");
            }
        }
    }

    private static PacketEndpoint End(string text) => IpAddress.TryParse(text, null, out var address) ? new(null, address) : new(text, null);

    private static TrafficEnd PodOn(WrittenNode node) => node.State.Ports.Values.Select(port =>
        new TrafficEnd(port.Addresses[0].Address, TrafficEndKind.Pod, node.Name) { Namespace = "shop", Pod = port.Request!.Pod!.Name }).Single();

    /// <summary>As the target's node records it.</summary>
    private static TrafficRecord Record(WrittenNode node, TrafficFlow flow, DateTimeOffset at)
    {
        var ruling = new PolicyEvaluator(node.State.Policies).Evaluate(node.State.Policies.Pods["shop/db"],
            PolicyDirection.Ingress, new ConnectionTuple(flow.TranslatedSource ?? flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port));
        var ingress = new TrafficDecision(ruling.IsAllowed ? TrafficVerdict.Allowed : TrafficVerdict.Denied, ruling.Reason);
        return new TrafficRecord(at, at, node.Name, node.State.Ordering, flow with { Ingress = ingress }, new TrafficCounts(1));
    }

    private static PoliciesChanged Allow(WrittenNode node, IpAddress[] clients)
    {
        var (before, now) =
            (node.State.Policies.Sets.GetValueOrDefault(SamplePolicies.Web, []), clients.Select(client => PolicyPeer.Parse($"{client}/32")).ToHashSet());
        return new PoliciesChanged("NetworkPolicy shop/db changed",
            [SamplePolicies.Rule(1, SamplePolicies.Db, "ingress[0]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [SamplePolicies.Web], null)], [],
            [new PeerSetChanged(SamplePolicies.Web, [.. now.Except(before)], [.. before.Except(now)])], [],
            [new PodPolicies("shop", "db", null, AwaitsPolicies: false, IsIngressIsolated: true, IsEgressIsolated: false, [new AppliedRule(1, null)])], []);
    }
}
