using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class ReceivedPoliciesTests
{
    [Fact]
    public void Merged_changes_name_a_single_edit_before_the_objects_that_flap()
    {
        var policies = new ReceivedPolicies(_ => null);
        for (var i = 0; i < 18; i++)
            policies.Enqueue($"Pod shop/p{i % 9} changed", 0, _ => { });
        policies.Enqueue("NetworkPolicy shop/db changed", 0, _ => { });

        Assert.Matches("^NetworkPolicy shop/db changed(; Pod shop/p. changed){7}; and 2 more$", policies.DescribeQueued());
    }
}
