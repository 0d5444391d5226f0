using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Node.Tests;

/// <summary>Drift detection depends on how nft prints a table, so this also runs with the nft of other Debian releases.</summary>
public sealed class OwnedTableTests
{
    [SkippableTheory]
    [InlineData("ipv4_addr", "192.0.2.1")]
    [InlineData("ipv6_addr", "2001:db8::1")]
    public void A_new_element_is_drift_only_in_a_static_set(string type, string address)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var host = LabNamespace.Create("host");
        using var entered = NetworkNamespace.Open(host.NetnsPath);
        using var table = entered.Run(() => new OwnedTable("inet owned"));
        var text = $$"""
            table inet owned
            delete table inet owned
            table inet owned {
                set learned { type {{type}}; size 16; flags dynamic,timeout; timeout 1h; }
                set configured { type {{type}}; size 16; }
            }
            """;
        Assert.True(table.Write(text));

        host.Run("nft", $"add element inet owned learned {{ {address} }}");
        Assert.False(table.Write(text));

        host.Run("nft", $"add element inet owned configured {{ {address} }}");
        Assert.True(table.Write(text));
        Assert.DoesNotContain(address, table.Read(), StringComparison.Ordinal);
    }
}
