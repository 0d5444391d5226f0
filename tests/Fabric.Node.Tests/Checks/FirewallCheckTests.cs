using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Node.Checks;

namespace Fabric.Node.Tests;

/// <summary>Rulesets in the shapes that firewalls give them, read back from the kernel.</summary>
public sealed class FirewallCheckTests
{
    private const string Forward = "type filter hook forward priority filter;";

    private const string Zones = "chain filter_FWD_trusted { accept; }; chain filter_FWD_public { reject; };";

    [SkippableTheory]
    [InlineData("table ip filter { }", null)]
    [InlineData("table ip filter { chain INPUT { type filter hook input priority filter; policy drop; }; }", null)]
    [InlineData($"table ip filter {{ chain FORWARD {{ {Forward} policy accept; }}; }}", null)]
    [InlineData($"table ip filter {{ chain FORWARD {{ {Forward} policy drop; }}; }}", "the table ip filter drops forwarded packets")]
    [InlineData($"table ip6 filter {{ chain FORWARD {{ {Forward} policy drop; iifname fabric-gw accept; oifname fabric-gw accept; }}; }}", null)]
    [InlineData($"table ip filter {{ chain ufw-user-forward {{ }}; chain FORWARD {{ {Forward} policy drop; iifname fabric-gw accept; }}; }}", "ufw drops")]
    [InlineData($"table ip6 filter {{ chain ufw6-user-forward {{ iifname fabric-gw accept; }}; chain FORWARD {{ {Forward} policy drop; }}; }}", null)]
    [InlineData($"table inet firewalld {{ {Zones} chain filter_FORWARD {{ {Forward} goto filter_FWD_public; }}; }}", "firewalld does not trust")]
    [InlineData($"table inet firewalld {{ {Zones} chain filter_FORWARD {{ {Forward} iifname fabric-gw goto filter_FWD_public; }}; }}", "firewalld does not trust")]
    [InlineData($"table inet firewalld {{ {Zones} chain filter_FORWARD {{ {Forward} iifname fabric-gw goto filter_FWD_trusted; }}; }}", null)]
    public void A_firewall_that_would_drop_pods_packets_is_named(string ruleset, string? warning)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        using var host = LabNamespace.Create();
        host.Run("nft", ruleset);
        using var entered = NetworkNamespace.Open(host.NetnsPath);

        var result = entered.Run(FirewallCheck.Run);

        Assert.Equal(warning is null ? CheckStatus.Passed : CheckStatus.Warning, result.Status);
        Assert.StartsWith(warning ?? "no nftables chain", result.Message, StringComparison.Ordinal);
    }
}
