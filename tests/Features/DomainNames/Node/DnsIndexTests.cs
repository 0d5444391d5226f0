using Fabric.DomainNames;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Policy;

namespace Fabric.Node.Tests.DomainNames;

[Trait("Feature", "domain-names")]
public sealed class DnsIndexTests
{
    private static readonly IpAddress s_old = IpAddress.Parse("10.244.1.5"), s_new = IpAddress.Parse("10.244.1.6"), s_server = IpAddress.Parse("192.0.2.1");

    [Fact]
    public void A_recreated_pod_without_answers_does_not_get_those_of_its_predecessor()
    {
        var at = DateTimeOffset.UnixEpoch;
        var answer = new DnsAnswer("api.example.org", [], s_server, null, at, 30, at.AddSeconds(30), DnsAnswerStatus.Valid);
        var predecessor = NodeState.Initial.WithPod("predecessor", 10, [s_old]).Ports.Keys.Single();
        var answers = DnsState.Empty.Apply(new PodAnswersChanged(predecessor, "default/db-0", [answer], [], []));

        var index = new DnsIndex(answers, NodeState.Initial.WithPod("db-0", 11, [s_new]));

        Assert.Equal(["api.example.org"], index.Find(PodAt(s_old), s_server).Select(found => found.Name));
        Assert.Empty(index.Find(PodAt(s_new), s_server));
    }

    private static TrafficEnd PodAt(IpAddress address) => new(address, TrafficEndKind.Pod, new NodeName("node-1")) { Namespace = "default", Pod = "db-0" };
}
