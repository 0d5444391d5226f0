using System.Text.Json;
using Fabric.CommandLine;
using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.History.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class TeamFlowsTests
{
    private const string Marker = "zqxjz";

    private static readonly TrafficEnd s_peer = Flows.Pod($"vault-{Marker}", "10.244.3.3", Flows.B, "bank") with { Workload = Marker, Labels = Marker };

    private readonly TeamFlows _team = new(new TeamScope("shop", Flows.Noon, TimeSpan.FromDays(1)));

    [Theory]
    [InlineData(TrafficVerdict.Allowed, null)]
    [InlineData(TrafficVerdict.Audit, null)]
    [InlineData(TrafficVerdict.Denied, "a policy in namespace bank denies it")]
    public void A_peer_shows_only_its_workload_and_a_denial(TrafficVerdict verdict, string? reason)
    {
        var decision = new TrafficDecision(verdict, Marker, Marker, Marker);
        var outbound = Flows.Direct with { Target = s_peer, Ingress = decision, Service = Flows.Service with { Name = $"bank/{Marker}" } };
        var inbound = Flows.Direct with
        {
            Source = s_peer, Egress = decision, Target = Flows.Db with { Domain = Marker, OtherDomains = Marker, Aliases = Marker },
            OutboundSource = IpAddress.Parse("192.0.2.9"),
        };

        var seen = _team.Restrict([Flows.Record(outbound), Flows.Record(inbound)]).ToList();

        Assert.Equal(["shop/web-1 bank/vault", "bank/vault shop/db-0"], seen.Select(record => $"{record.Flow.Source} {record.Flow.Target}"));
        Assert.All(seen, record => Assert.Equal(reason, record.Flow.EffectiveDecision?.Reason));
        Assert.All(seen, record => Assert.DoesNotMatch($"{Marker}|192", JsonSerializer.Serialize(record, TrafficJson.Default.TrafficRecord)));
    }

    [Fact]
    public void A_teams_own_record_stays_whole()
    {
        var record = Flows.Record(Flows.Direct with { Service = Flows.Service, Ingress = Flows.Denial, Target = Flows.Db with { Domain = "db.shop" } });
        Assert.Equal([record], _team.Restrict([record]));
    }

    [Fact]
    public void A_pod_that_has_outlasted_an_earlier_namespace_is_not_the_teams()
    {
        var (earlier, own) = (Flows.Web with { Created = Flows.Noon.AddSeconds(-1), Labels = Marker }, Flows.Db with { Created = Flows.Noon });
        TrafficFlow[] flows =
        [
            Flows.Direct with { Source = earlier, Target = Flows.External("192.0.2.1") },
            Flows.Direct with { Source = s_peer, Target = earlier, Service = Flows.Service },
            Flows.Direct with { Source = earlier, Target = own },
        ];

        var seen = Assert.Single(_team.Restrict(flows.Select(flow => Flows.Record(flow, at: Flows.Noon.AddHours(1))))).Flow;

        Assert.Equal(own, seen.Target);
        Assert.Null(seen.Source.Labels);
    }

    [Fact]
    public void Other_traffic_and_lookups_and_an_earlier_namespace_are_left_out() => Assert.Empty(_team.Restrict(
    [
        Flows.Record(Flows.Direct with { Source = s_peer, Target = s_peer, Service = Flows.Service with { Name = "shopping/db" } }),
        Flows.Record(Flows.Direct with { Source = s_peer, Lookup = new FailedLookup(Marker, FailedLookup.NoSuchName) }),
        Flows.Record(Flows.Direct, at: Flows.Noon.AddSeconds(-1)),
        Flows.Record(Flows.Direct, connections: 0, at: Flows.Noon.AddMinutes(2)),
    ]));
}
