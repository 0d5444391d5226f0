using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.History.Tests;

/// <summary>Policies on a database, a cache and a client as a node applies them; other tests write them into journals.</summary>
internal static class SamplePolicies
{
    public const string Web = "pods app=web in namespace default";
    public const string Admins = "pods role=admin in every namespace";
    public const string World = "0.0.0.0/0 except 10.0.0.0/8";
    public const string Metrics = "port metrics of pods app=exporter in namespace default";

    public static PolicyRef Db { get; } = new("NetworkPolicy", "default", "db");

    public static PolicyRef Lockdown { get; } = new("ClusterNetworkPolicy", null, "lockdown");

    private static PolicyRef Client { get; } = new("NetworkPolicy", "default", "client");

    /// <summary>Has no rule.</summary>
    private static PolicyRef Shut { get; } = new("NetworkPolicy", "default", "shut");

    private static PolicyRef Usual { get; } = new("ClusterNetworkPolicy", null, "usual");

    /// <summary>Everything at once, as a node writes it when it hears of policies for the first time.</summary>
    public static PoliciesChanged All { get; } = new(
        "NetworkPolicy default/db was created",
        [
            Rule(1, Db, "ingress[0]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [Web], ["tcp/5432"]),
            Rule(2, Db, "ingress[1]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [Admins], ["tcp/22", "tcp/9000-9010"]),
            Rule(3, Lockdown, "ingress[0]", PolicyTier.Admin, 1000, PolicyAction.Pass, [Web], null),
            Rule(4, Lockdown, "ingress[1]", PolicyTier.Admin, 1001, PolicyAction.Deny, ["10.244.2.66/32"], null),
            Rule(5, Client, "egress[0]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [Metrics], null) with
            {
                Direction = PolicyDirection.Egress, HasNamedPorts = true,
            },
            Rule(6, Client, "egress[1]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [World], ["udp/53"]) with { Direction = PolicyDirection.Egress },
            Rule(7, Usual, "ingress[0]", PolicyTier.Baseline, 1, PolicyAction.Deny, [World], null),
            Rule(8, Db, "ingress[2]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [Web], null) with { HasNamedPorts = true },
        ],
        [],
        [
            Set(Web, "10.244.1.11/32", "10.244.2.11/32"), Set(Admins, "10.244.2.12/32"), Set("10.244.2.66/32", "10.244.2.66/32"),
            Set(World, "0.0.0.0/5", "192.0.0.0/2"), Set(Metrics, "10.244.2.13/32 tcp/9100"),
        ],
        [],
        [
            new PodPolicies("default", "db", null, false, true, false,
                [new AppliedRule(1), new AppliedRule(2), new AppliedRule(3), new AppliedRule(4), new AppliedRule(8, PortRange.Parse("tcp/8080"))])
                { IngressPolicies = [Db] },
            new PodPolicies("default", "client", null, false, false, true, [new AppliedRule(5), new AppliedRule(6)]) { EgressPolicies = [Client, Shut] },
            new PodPolicies("default", "cache", null, false, false, false, [new AppliedRule(7)]),
            new PodPolicies("default", "new", null, true, false, false, []),
        ],
        []);

    public static PolicyRule Rule(uint id, PolicyRef policy, string part, PolicyTier tier, int order, PolicyAction action, ImmutableArray<string>? peers,
        string[]? ports) => new(
        id, policy, part, PolicyDirection.Ingress, tier, order, action, null, peers, ports is null ? null : [.. ports.Select(p => PortRange.Parse(p))]);

    public static PeerSetChanged Set(string name, params string[] members) => new(name, [.. members.Select(m => PolicyPeer.Parse(m))], []);
}
