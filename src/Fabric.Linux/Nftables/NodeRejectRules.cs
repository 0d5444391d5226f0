using System.Globalization;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules that reject the connections which the bridge marks with the source MAC <see cref="NodeRulesetSpec.RefusedMac"/>.</summary>
/// <remarks>
/// TCP gets a reset, and UDP "port unreachable". SCTP treats that error as temporary, so its packets go to a closed port of the node itself. The kernel
/// answers with an ABORT, or with "protocol unreachable" if it has no SCTP.
/// </remarks>
internal sealed class NodeRejectRules : INodeRules
{
    private const char Open = '{', Close = '}';

    /// <summary>A port that should have no listener: it is privileged, and not assigned for SCTP.</summary>
    private const int ClosedPort = 1;

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => chain == NodeChain.Postrouting || MatchOf(spec) is not { } match ? [] :
    [
        $"{match} meta l4proto tcp reject with tcp reset",
        $"{match} ct status dnat sctp dport {ClosedPort} fib daddr type local accept",
        $"{match} reject",
    ];

    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        if (MatchOf(spec) is not { } match)
            return;
        // Runs before the other DNAT chains, because a connection's first translation wins.
        text.Append(CultureInfo.InvariantCulture,
            $"    chain refused_prerouting {Open}\n        type nat hook prerouting priority dstnat - 20; policy accept;\n");
        // The host identity is the host's own address on the gateway device.
        if (spec.HostIdentityV4 is { } v4)
            text.Append(CultureInfo.InvariantCulture, $"        {match} meta l4proto sctp dnat ip to {v4}:{ClosedPort}\n");
        if (spec.HostIdentityV6 is { } v6)
            text.Append(CultureInfo.InvariantCulture, $"        {match} meta l4proto sctp dnat ip6 to [{v6}]:{ClosedPort}\n");
        text.Append(CultureInfo.InvariantCulture, $"    {Close}\n");
    }

    private static string? MatchOf(NodeRulesetSpec spec) => spec.RefusedMac is { } mac ? $"iifname \"{spec.GatewayDevice}\" ether saddr {mac}" : null;
}
