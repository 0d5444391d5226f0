using Fabric.Contracts;
using Fabric.Encryption.Agent;

namespace Fabric.Kernel;

/// <summary>Firewalls that let plain tunnels and WireGuard's handshakes pass, but not the tunnels inside WireGuard.</summary>
[Collection(nameof(WireGuardContract))]
[Trait("Feature", "encryption")]
public sealed class HostFirewallTests
{
    [Theory]
    [InlineData(false, FirewallStage.Prerouting, "prerouting", "fib saddr . mark . iif oif missing drop")]
    [InlineData(true, FirewallStage.Prerouting, "prerouting", "fib saddr . mark . iif oif missing drop")]
    [InlineData(false, FirewallStage.Input, "input", "iifname != fabt-wgwire reject")]
    [InlineData(true, FirewallStage.Input, "input", "iifname != fabt-wgwire reject")]
    [InlineData(false, FirewallStage.Output, "output", "oifname != fabt-wgwire drop")]
    [InlineData(true, FirewallStage.Output, "output", "oifname != fabt-wgwire drop")]
    public async Task The_counters_show_the_stage_that_drops(bool isV6, FirewallStage stage, string hook, string rule)
    {
        await using var bench = new KernelWireGuardBench(isV6);
        var session = await bench.ConnectAsync(isStrict: false);
        LabCommand.Run("nft", $"table inet fab-t-wall {{ chain wall {{ type filter hook {hook} priority 10; udp dport {KernelWireGuardBench.TunnelPort} {rule}; }}; }}");
        try
        {
            await bench.SendAsync();
            await bench.SendFromPeerAsync(session, new byte[100]);

            FirewallCount[] dropped = [new(new FirewallPath(stage, "fabric-wg3", isV6), Entered: 1, Passed: 0)];
            await LabWait.UntilAsync(async () => (await bench.Subject.ReadAsync(default)).Firewall is var counts
                && counts.Any(count => count is { Path.Stage: FirewallStage.Prerouting, Entered: 1 })
                && counts.Where(count => count.Entered != count.Passed).SequenceEqual(dropped), $"only {stage} drops", TimeSpan.FromMinutes(1));
        }
        finally
        {
            LabCommand.Run("nft", "delete table inet fab-t-wall");
        }
    }
}
