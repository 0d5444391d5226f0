using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Node.Checks;

/// <summary>Finds host firewalls that don't let pods' packets through the gateway device, which connects the bridge to the host.</summary>
/// <remarks>It reads rules and does not evaluate them, so it only warns. It can't see rules of iptables-legacy.</remarks>
internal static class FirewallCheck
{
    private const string Name = "firewall";

    private static readonly string s_gateway = GatewayLayout.Device.Value;

    public static CheckResult Run()
    {
        try
        {
            using var nft = Nftables.Open();
            return Evaluate(nft.Run("list chains"), table => nft.Run($"list table {table}"));
        }
        catch (NftablesException e)
        {
            return CheckResult.Skip(Name, e.Message);
        }
    }

    /// <param name="chains">The output of <c>nft list chains</c>.</param>
    /// <param name="listTable">Lists a table, given as FAMILY NAME. Tables of Service proxies are large, so only those that may block pods are listed.</param>
    private static CheckResult Evaluate(string chains, Func<string, string> listTable)
    {
        var table = "";
        foreach (var tokens in chains.Split('\n').Select(line => line.Split([' ', '\t', ';'], StringSplitOptions.RemoveEmptyEntries)))
        {
            if (tokens is ["table", var family, var name, ..])
                table = $"{family} {name}";
            if (tokens is not ["type", "filter", "hook", "forward", ..])
                continue;
            if (table == "inet firewalld" && !listTable(table).Split('\n').Any(rule => HasGateway(rule) && rule.Contains("_trusted", StringComparison.Ordinal)))
            {
                return CheckResult.Warn(Name, $"firewalld does not trust {s_gateway}",
                    $"firewall-cmd --permanent --zone=trusted --add-interface={s_gateway}; firewall-cmd --reload");
            }
            if (tokens is not [.., "policy", "drop"])
                continue;
            var rules = listTable(table);
            // ufw restores only its own chains at boot, so a rule that iptables has added elsewhere does not last.
            string[] ufwChains = [.. rules.Split("\tchain ").Where(chain => chain.StartsWith("ufw", StringComparison.Ordinal))];
            if (ufwChains.Length > 0 && !ufwChains.Any(HasGateway))
            {
                return CheckResult.Warn(Name, $"ufw drops forwarded packets by default, and has no rule of its own for {s_gateway}",
                    $"ufw allow in on {s_gateway}; ufw route allow in on {s_gateway}; ufw route allow out on {s_gateway}");
            }
            if (!HasGateway(rules))
            {
                return CheckResult.Warn(Name, $"the table {table} drops forwarded packets by default, and has no rule for {s_gateway}",
                    $"accept forwarded packets from and to {s_gateway} (docs/install/distributions.md)");
            }
        }
        return CheckResult.Pass(Name, "no nftables chain drops pods' packets by default");
    }

    private static bool HasGateway(string rules) => rules.Contains($"\"{s_gateway}\"", StringComparison.Ordinal);
}
