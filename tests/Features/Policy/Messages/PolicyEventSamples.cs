using Fabric.Policy;
using static Fabric.Messages.Tests.NodeEventSamples;

namespace Fabric.Messages.Tests;

internal sealed class PolicyEventSamples : IEventSamples
{
    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["cluster-event-observed-1.policies"] = Policies(),
        ["policies-changed-1"] = Policies(),
        ["policies-changed-1.batch"] = Policies().WithCauses(
        [
            new PolicyChangeCause("NetworkPolicy default/db changed", [3], ["default/db"], []) { Policy = new PolicyRef("NetworkPolicy", "default", "db") },
            new PolicyChangeCause("Pod shop/web-0 changed", [], [], Policies().Sets),
        ]),
    };

    private static PoliciesChanged Policies() => new("NetworkPolicy default/db changed", [], [3],
        [new PeerSetChanged("pods app=web in namespace shop", [PolicyPeer.Parse("10.244.1.3/32")], [])], [],
        [new PodPolicies("default", "db", null, false, true, false, [new AppliedRule(4)])], ["default/old"])
    {
        Source = PoliciesChanged.Stream(OwnNode), SequenceNr = 3,
    };
}
