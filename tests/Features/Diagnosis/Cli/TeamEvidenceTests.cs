using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.Diagnosis;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Cli.Tests;

[Trait("Feature", "diagnosis")]
public sealed class TeamEvidenceTests
{
    [Fact]
    public void A_pod_that_has_outlasted_an_earlier_namespace_is_not_the_teams()
    {
        var later = Noon.AddHours(1);
        (string Name, IpAddress Address, DateTimeOffset Created)[] pods = [("earlier", Web.Address, Noon.AddSeconds(-1)), ("own", Db.Address, Noon)];
        var (labels, attachments) = (ImmutableSortedDictionary<string, string>.Empty, ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty);
        var node = new NodeEvidence(
            [.. pods.Select(pod => new ConnectionEnd(A, $"shop/{pod.Name}", [pod.Address], Period.Always) { Created = pod.Created })],
            [.. pods.Select(pod => new RecordedPod("shop", pod.Name, labels, [pod.Address], attachments, [], pod.Created, later) { Created = pod.Created })],
            [], [.. pods.Select(pod => new ObjectChange(later, $"Pod shop/{pod.Name}", "deleted", []))], [])
        {
            PodStates = [.. pods.Select(pod => new PodRecord(later, "shop", pod.Name))],
        };
        var team = new TeamEvidence(new TeamScope("shop", Noon, TimeSpan.FromDays(1)), new TeamPeers([]));

        var seen = team.Filter(node, new EvidenceQuery(Noon.AddMinutes(30), null));

        Assert.Equal(("shop/own", "own", "Pod shop/own", "own"),
            (Assert.Single(seen.Pods).Pod, Assert.Single(seen.LabeledPods).Name, Assert.Single(seen.Changes).Object, Assert.Single(seen.PodStates).Name));
    }
}
