using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Human-readable descriptions of the parts of rules.</summary>
public static class PolicyFormatter
{
    /// <summary>Describes a rule's peers.</summary>
    public static string Peers(ImmutableArray<string>? peers, string? domain) => domain ?? peers switch
    {
        null => "everyone",
        [] => "no peer",
        { } names => string.Join(", ", names),
    };

    /// <param name="named">The numbers of the named ports on the rule's pods; empty if the ports belong to the peers, or if no pod has them.</param>
    public static string Ports(ImmutableArray<PortRange>? ports, bool hasNamedPorts, IEnumerable<PortRange> named) =>
        hasNamedPorts ? (string.Join(", ", named) is { Length: > 0 } numbers ? numbers : "named ports")
        : ports is { } ranges ? string.Join(", ", ranges)
        : "every port";
}
