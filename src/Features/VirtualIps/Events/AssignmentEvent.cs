using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The stream <c>address-places/CLUSTER</c>: which node announces each virtual IP, and why.</summary>
public abstract record AssignmentEvent : IEvent
{
    private const int MaxNamed = 10;

    private AssignmentEvent()
    {
    }

    public abstract string Describe();

    /// <summary>Abbreviates the list, because thousands of addresses may move at once, and every node stores the description.</summary>
    private static string FormatAddresses(ImmutableArray<IpAddress> addresses) =>
        $"{string.Join(", ", addresses.Take(MaxNamed))}{(addresses.Length > MaxNamed ? $" and {addresses.Length - MaxNamed} more" : "")}";

    /// <summary>The set of nodes that may announce addresses has changed. Addresses on nodes that left it are reassigned in the same commit.</summary>
    /// <param name="Ineligible">The nodes that have become ineligible, or whose reason has changed.</param>
    /// <param name="Left">The nodes that are no longer members.</param>
    public sealed record AddressNodesChanged(
        ImmutableArray<NodeName> Added, [property: JsonPropertyName("barred")] ImmutableArray<IneligibleNode> Ineligible,
        ImmutableArray<NodeName> Left) : AssignmentEvent
    {
        public override string Describe() => string.Join("; ",
        [
            .. Added.IsEmpty ? [] : (string[])[$"{FormatNodes(Added)} may announce virtual IPs"],
            .. Ineligible.GroupBy(b => b.Reason).Select(b => $"{FormatNodes([.. b.Select(n => n.Node)])} may not announce virtual IPs: {b.Key}"),
            .. Left.IsEmpty ? [] : (string[])[$"{FormatNodes(Left)} may not announce virtual IPs: no longer a member"],
        ]);

        private static string FormatNodes(ImmutableArray<NodeName> nodes) => nodes.Length == 1 ? $"node {nodes[0]}" : $"nodes {string.Join(", ", nodes)}";
    }

    /// <summary>The node can't announce addresses now, and gets none until it recovers.</summary>
    public sealed record AddressNodeFailed(NodeName Node, string Reason, DateTimeOffset At) : AssignmentEvent
    {
        public override string Describe() => $"node {Node} announces no virtual IPs: {Reason}";
    }

    public sealed record AddressNodeRecovered(NodeName Node) : AssignmentEvent
    {
        public override string Describe() => $"node {Node} can announce virtual IPs again";
    }

    public sealed record AddressesAssigned(ImmutableArray<AssignedAddress> Addresses, string Reason, DateTimeOffset At) : AssignmentEvent
    {
        public override string Describe() => $"{string.Join("; ", Addresses.GroupBy(a => a.Node).Select(DescribeGroup))}: {Reason}";

        private static string DescribeGroup(IGrouping<NodeName?, AssignedAddress> byNode) =>
            $"{(byNode.Key is { } node ? $"node {node}" : "no node")} announces {FormatAddresses([.. byNode.Select(a => a.Address)])}";
    }

    /// <summary>These addresses were released, so no node announces them.</summary>
    public sealed record AssignmentsRemoved(ImmutableArray<IpAddress> Addresses) : AssignmentEvent
    {
        public override string Describe() => $"no node announces {FormatAddresses(Addresses)} any more: released";
    }
}

/// <summary>A member that may not announce addresses.</summary>
public sealed record IneligibleNode(NodeName Node, string Reason);

/// <param name="Node">Null: no node may or can announce it.</param>
/// <param name="Candidates">The only nodes that may announce it, sorted by name; null: all.</param>
public sealed record AssignedAddress(IpAddress Address,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NodeName? Node = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonPropertyName("among")] ImmutableArray<NodeName>? Candidates = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] AddressBinding? Binding = null);

/// <summary>How the announcing node configures an address.</summary>
/// <param name="Interfaces">It uses the first of these that has a link; null: the one whose subnet has the address.</param>
/// <param name="Ports">The only ports that accept connections, each as <c>TCP/80</c>; null: they are not known.</param>
public sealed record AddressBinding(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<string>? Interfaces = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<string>? Ports = null)
{
    // Records compare immutable arrays by reference.
    public bool Equals(AddressBinding? other) => other is not null && AreSame(Interfaces, other.Interfaces) && AreSame(Ports, other.Ports);

    public override int GetHashCode() => HashCode.Combine(Interfaces?.Length, Ports?.Length);

    private static bool AreSame(ImmutableArray<string>? a, ImmutableArray<string>? b) => a is { } x && b is { } y ? x.SequenceEqual(y) : a is null && b is null;
}
