namespace Fabric.Policy;

/// <summary>Names the address sets of the peer <c>outside</c>. Such a set matches its members, except the addresses in <see cref="Nodes"/>.</summary>
/// <remarks>The members are a block without the pod network. Subtracting the nodes too would add up to 128 CIDRs for each of their addresses.</remarks>
public static class OutsideSets
{
    /// <summary>The set with all addresses of all nodes.</summary>
    public const string Nodes = "from nodes";

    private const string EgressPrefix = "outside ", IngressPrefix = "from outside ";

    /// <summary><c>outside 0.0.0.0/0</c>, <c>from outside 10.0.0.0/8 except 10.1.0.0/16</c>.</summary>
    public static string NameOf(IpBlock block, PolicyDirection direction) => $"{(direction == PolicyDirection.Egress ? EgressPrefix : IngressPrefix)}{block}";

    public static bool IsOutside(string set) =>
        set.StartsWith(EgressPrefix, StringComparison.Ordinal) || set.StartsWith(IngressPrefix, StringComparison.Ordinal);
}
