using Fabric.Lab;
using Fabric.Linux;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Services;

/// <summary>What is found of kube-proxy's rules, and whether the command that is named removes them.</summary>
[Trait("Feature", "services")]
public sealed class KubeProxyRulesTests
{
    [SkippableTheory]
    [InlineData(KubeProxyMode.Nftables)]
    [InlineData(KubeProxyMode.IptablesNft)]
    [InlineData(KubeProxyMode.IptablesLegacy)]
    public void Rules_of_each_mode_are_found_and_gone_after_the_command_that_is_named(KubeProxyMode mode)
    {
        var missing = LabKubeProxy.Missing(mode);
        Skip.If(missing is not null, missing);
        using var node = LabNamespace.Create("node");
        using var entered = NetworkNamespace.Open(node.NetnsPath);
        Assert.Null(entered.Run(KubeProxyRules.FindCleanupCommands));
        new LabKubeProxy(new Node(node), mode).Program(
            [new KubeProxyService("default/web:http", "10.96.0.1", 80, new KubeProxyEndpoint("10.244.0.9", 80, "node"))]);

        var commands = entered.Run(KubeProxyRules.FindCleanupCommands);

        Assert.NotNull(commands);
        node.Run("sh", "-c", commands);
        Assert.Null(entered.Run(KubeProxyRules.FindCleanupCommands));
    }

    [SkippableTheory]
    [InlineData(KubeProxyMode.IptablesNft, "ip6tables-nft")]
    [InlineData(KubeProxyMode.IptablesLegacy, "ip6tables-legacy")]
    public void Rules_are_found_on_a_node_with_IPv6_only(KubeProxyMode mode, string tool)
    {
        var missing = LabKubeProxy.Missing(mode);
        Skip.If(missing is not null, missing);
        using var node = LabNamespace.Create("node");
        using var entered = NetworkNamespace.Open(node.NetnsPath);

        node.Run(tool, "-w", "10", "-t", "nat", "-N", "KUBE-SERVICES");

        Assert.Contains($"{tool}-restore", entered.Run(KubeProxyRules.FindCleanupCommands), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Why_they_can_not_be_looked_for_is_told_once()
    {
        var (warnings, looks) = (new List<string>(), 0);
        using var ending = new CancellationTokenSource();
        var rules = new KubeProxyRules(Find, new Hurried(), new ListLogger<KubeProxyRules>(warnings));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => rules.RunAsync(ending.Token));

        Assert.Contains("the kernel refuses", Assert.Single(warnings), StringComparison.Ordinal);

        string? Find()
        {
            if (++looks < 3)
                throw new IOException("the kernel refuses");
            ending.Cancel();
            return null;
        }
    }

    /// <summary>A clock on which every delay is over at once.</summary>
    private sealed class Hurried : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, TimeSpan.Zero, period);
    }

    private sealed class Node(LabNamespace network) : ILabNode
    {
        public string Name => "node";

        public LabNamespace Namespace => network;

        public System.Net.IPAddress Address => System.Net.IPAddress.Loopback;

        public void Dispose()
        {
        }
    }
}
