using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Map;

namespace Fabric.Ui.Tests.Map;

public sealed class ConnectionEvaluatorTests
{
    [Theory]
    [InlineData("192.0.2.7", "api.example.org", false, false)]
    [InlineData("192.0.2.7", "other.example.org", false, true)]
    [InlineData("shop/deleted", null, false, false)]
    [InlineData("shop/deleted", null, true, true)]
    public async Task Neither_an_allowed_name_nor_a_deleted_pod_counts_as_denied(string target, string? domain, bool hasRecordedDenial, bool isDenied)
    {
        await using var node = await WrittenNode.MakeAsync(1, new WrittenClock());
        var rule = new PolicyRule(1, new PolicyRef("NetworkPolicy", "shop", "web"), "egress-domains", PolicyDirection.Egress, PolicyTier.NetworkPolicy, 0,
            PolicyAction.Accept, null, [], null) { Domain = "api.example.org" };
        var pod =
            new PodPolicies("shop", "web", null, AwaitsPolicies: false, IsIngressIsolated: false, IsEgressIsolated: true, [new AppliedRule(rule.Id, null)]);
        await node.ChangePoliciesAsync(new PoliciesChanged("created", [], [], [], [], [pod], []) { Rules = [rule] });
        var tuple = new ConnectionTuple(IpAddress.Parse("10.244.1.5"), IpAddress.Parse("192.0.2.7"), PortRange.Tcp, 443);
        var connection = new MapConnection("shop/web", target, tuple, null, default, default, null)
        {
            Domains = domain is null ? [] : [domain], HasRecordedDenial = hasRecordedDenial,
        };

        Assert.Equal(isDenied, new ConnectionEvaluator().Evaluate(connection, new[] { node.State }.ToDictionary(_ => "shop/web")).IsDenied);
    }
}
