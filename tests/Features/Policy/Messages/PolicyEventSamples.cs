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
        ["policies-changed-2.protection"] = Policies() with
        {
            Sets = [new PeerSetChanged("10.0.0.0/8 except 10.1.0.0/16", [PolicyPeer.Parse("10.0.0.0/8"), PolicyPeer.Parse("except 10.1.0.0/16")], [])],
            Pods = [new PodPolicies("default", "db", null, false, true, false, []) { OverBudgetPolicies = [new PolicyRef("TrafficPolicy", "default", "db")] }],
            DeletedPods = ["5b0c7a1e-3f4d-4c7b-9a52-0d6e8f1a2b3c"],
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
