using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>The remedy for a denied client of a ClusterIP that policies see with a node's address.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class NodeAddressRemedyTests : WorkloadIncidentTestBase
{
    private const string Block = """ingress: [{from: [{ipBlock: {cidr: "10.244.1.1/32"}}], ports: [{protocol: TCP, port: 5432}]}]""";

    [Theory]
    [InlineData("172.30.0.1", "tcp/80", null, "replace the Service's port 80 with the target port 5432")]
    [InlineData("172.30.0.1", "tcp/5432", "web", Block)]
    [InlineData("10.244.1.1", "tcp/5432", "web", Block)]
    [InlineData("10.244.1.11", "tcp/5432", "web", "Upgrade all nodes")]
    public async Task It_is_what_the_rule_lacks(string client, string allowedPort, string? allowedPeers, string remedy)
    {
        RecordLabels(NodeB, Flow.Target);
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        await LockAsync("db-0", Allow(allowedPort, allowedPeers), SamplePolicies.Set("web", $"{Flow.Source.Address}/32"));
        var address = Messages.IpAddress.Parse(client);
        var source = address == Flow.Source.Address ? Flow.Source : new TrafficEnd(address, TrafficEndKind.Node, NodeA.Name);
        PassMinutes(1);
        Record(TrafficOutcome.Unanswered, 3, Flow with { Source = source, Service = Flows.Service, TranslatedSource = NodeA.PodCidr.At(1) });

        foreach (var question in (string[][])[[client, "svc/db"], ["svc/db"]])
        {
            var text = (await AskAsync(question)).Stdout;
            Assert.Contains(remedy, text, StringComparison.Ordinal);
            Assert.DoesNotMatch("externalTrafficPolicy|connect to the Service's name|select a pod by its labels", text);
        }
    }
}
