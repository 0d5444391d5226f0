using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Routing;
using Fabric.Routing.Agent;
using static Fabric.Node.Tests.NodeOptionsTests;

namespace Fabric.Node.Tests;

[Trait("Feature", "encryption")]
public sealed class EncryptionOptionsTests
{
    [Fact]
    public void An_encrypting_node_tunnels_in_every_routing_mode()
    {
        var options = Good(("encryption", "WireGuard"), ("encryption-strict", "on"), ("routing-mode", "native"), ("wireguard-key-lifetime", "36h"));

        Assert.Equal((new EncryptionOptions(EncryptionMode.Strict, 61_820, TimeSpan.FromHours(36)), RoutingMode.Tunnel),
            (options.Encryption, options.RoutingMode));
    }

    [Theory]
    [InlineData("encryption", "wireguard", EncryptionMode.Strict)]
    [InlineData("encryption", "off", EncryptionMode.Off)]
    [InlineData("encryption-strict", "off", EncryptionMode.On)]
    [InlineData("k-vswitch-peers", "on", EncryptionMode.On)]
    public void Encryption_is_strict_unless_the_options_or_a_migration_opt_out(string name, string value, EncryptionMode mode)
    {
        var flags = new Dictionary<string, string> { ["encryption"] = "wireguard", ["kubernetes"] = "in-cluster", [name] = value };

        Assert.Equal(mode, Good([.. flags.Select(flag => (flag.Key, flag.Value))]).Encryption.Mode);
    }

    [Theory]
    [InlineData("datapath-type", "netdev", "the userspace datapath bypasses the kernel's WireGuard")]
    [InlineData("encryption", "off", "it would drop all pod traffic between nodes")]
    [InlineData("overlay-port", "61823", "WireGuard needs the ports 61820 to 61823")]
    [InlineData("k-vswitch-peers", "on", "can't encrypt")]
    [InlineData("wireguard-port", "65533", "65532")]
    [InlineData("wireguard-key-overlap", "6m", "from 1s to 300s")]
    [InlineData("encryption-strict-delay", "0s", "from 1s to 3600s")]
    [InlineData("wireguard-key-lifetime", "1m", "at least 10m")]
    public void What_strict_encryption_cannot_work_with_is_refused_by_name(string name, string value, string reason)
    {
        var flags = new Dictionary<string, string> { ["encryption"] = "wireguard", ["encryption-strict"] = "on", ["kubernetes"] = "in-cluster", [name] = value };

        Assert.Contains(reason, Assert.Single(Errors([.. flags.Select(flag => (flag.Key, flag.Value))])), StringComparison.Ordinal);
    }
}
