namespace Fabric.Cilium;

/// <summary>The names of the fields that differ between ingress and egress.</summary>
/// <param name="Type">As in policyTypes.</param>
/// <param name="Rules">The list of rules, in Cilium's policies and in Kubernetes'.</param>
/// <param name="Peers">The list of a rule's peers, and the prefix of Cilium's lists.</param>
internal sealed record Direction(string Type, string Rules, string Peers)
{
    private static readonly string[] s_peerKinds = ["Endpoints", "Entities", "CIDR", "CIDRSet", "Nodes", "Groups"];

    public static Direction Ingress { get; } = new("Ingress", "ingress", "from");

    public static Direction Egress { get; } = new("Egress", "egress", "to");

    public static IReadOnlyList<Direction> Both { get; } = [Ingress, Egress];

    public string DenyRules => $"{Rules}Deny";

    public string Requires => $"{Peers}Requires";

    /// <summary>Cilium's lists of peers, of which a rule may have one.</summary>
    public IEnumerable<string> PeerLists => s_peerKinds.Select(kind => Peers + kind).Concat(this == Egress ? ["toServices", "toFQDNs"] : []);
}
