using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Parts of rules for people.</summary>
public static class PolicyWords
{
    /// <summary>Whom a rule is about, on the other side of its pods.</summary>
    public static string Peers(ImmutableArray<string>? peers) => peers switch
    {
        null => "everyone",
        [] => "no peer",
        { } names => string.Join(", ", names),
    };

    /// <param name="named">The numbers of named ports at the rule's pods; empty: the peers have them, or nobody.</param>
    public static string Ports(ImmutableArray<PortRange>? ports, bool hasPortsOfPods, IEnumerable<PortRange> named) =>
        hasPortsOfPods ? (string.Join(", ", named) is { Length: > 0 } numbers ? numbers : "named ports")
        : ports is { } some ? string.Join(", ", some)
        : "every port";
}
