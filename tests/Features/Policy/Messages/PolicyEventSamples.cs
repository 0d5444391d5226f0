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
        ["policies-changed-2"] = Policies() with
        {
            Reason = "TrafficPolicy default/db changed",
            Rules =
            [
                new PolicyRule(4, new PolicyRef("TrafficPolicy", "default", "db"), "ingress[0]", PolicyDirection.Ingress, PolicyTier.NetworkPolicy, -1,
                    PolicyAction.Deny, null, ["from API server", "from outside 192.0.2.0/24"], [PortRange.Parse("icmp/8"), PortRange.Parse("icmpv6")]),
            ],
            Sets = [Set("from API server", "172.30.0.9/32"), Set("from nodes", "172.30.0.1/32"), Set("from outside 192.0.2.0/24", "192.0.2.0/24")],
        },
    };

    private static PeerSetChanged Set(string name, string member) => new(name, [PolicyPeer.Parse(member)], []);

    private static PoliciesChanged Policies() => new("NetworkPolicy default/db changed", [], [3],
        [new PeerSetChanged("pods app=web in namespace shop", [PolicyPeer.Parse("10.244.1.3/32")], [])], [],
        [new PodPolicies("default", "db", null, false, true, false, [new AppliedRule(4)])], ["default/old"])
    {
        Source = PoliciesChanged.Stream(OwnNode), SequenceNr = 3,
    };
}
