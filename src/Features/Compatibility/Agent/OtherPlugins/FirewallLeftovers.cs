using System.Net.Sockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Linux.Iptables;
using Fabric.Linux.Nftables;

namespace Fabric.Compatibility.Agent;

/// <summary>Finds another plugin's nftables tables, and its chains in both backends of iptables. It needs no program of the host.</summary>
/// <param name="lockFile">The file with which the users of iptables-legacy exclude each other.</param>
internal sealed partial class FirewallLeftovers(string lockFile) : IDisposable
{
    private const string ChainKind = "iptables chain";

    private readonly Nftables _nft = Nftables.Open();

    public IEnumerable<Leftover> Find(OtherPlugin plugin) =>
    [
        .. from table in List("list tables", "table")
           let name = $"{table.GetProperty("family")} {table.GetProperty("name")}"
           where plugin.OwnsTable($"{table.GetProperty("name")}")
           select new Leftover("nftables table", name, () => _nft.Run($"delete table {name}")),
        .. from chain in ListChains()
           where plugin.OwnsChain(chain.Name)
           select new Leftover(ChainKind, $"{chain.Name} in {chain.Table}", () => Delete(chain)),
        .. from family in (AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6]
           from table in LegacyTable.ListNames(family)
           from chain in ListLegacyChains(family, table)
           where plugin.OwnsChain(chain)
           select new Leftover(ChainKind, $"{chain} in {(family == AddressFamily.InterNetwork ? "ip" : "ip6")} {table} (legacy)",
               () => DeleteLegacy(family, table, chain)),
    ];

    public void Dispose() => _nft.Dispose();

    /// <summary>The chains of iptables-nft. Those whose names nft could take for commands are left out.</summary>
    private IEnumerable<Chain> ListChains() =>
        from chain in List("list chains", "chain")
        let table = $"{chain.GetProperty("family")} {chain.GetProperty("table")}"
        let name = $"{chain.GetProperty("name")}"
        where IptablesTable().IsMatch(table) && PlainName().IsMatch(name)
        select new Chain(table, name, chain.TryGetProperty("hook", out _));

    /// <summary>Deletes a chain and the jumps to it in one transaction. Only base chains are searched: kube-proxy has thousands of others.</summary>
    private void Delete(Chain chain)
    {
        var jumps = from caller in ListChains()
                    where caller.IsBase && caller.Table == chain.Table
                    from rule in List($"list chain {caller.Table} {caller.Name}", "rule")
                    where rule.GetProperty("expr").EnumerateArray().Any(statement => TargetOf(statement) == chain.Name)
                    select $"delete rule {caller.Table} {caller.Name} handle {rule.GetProperty("handle")}";
        _nft.Run(string.Join('\n', [.. jumps, $"flush chain {chain.Table} {chain.Name}", $"delete chain {chain.Table} {chain.Name}"]));
    }

    private void DeleteLegacy(AddressFamily family, string name, string chain)
    {
        // .NET locks a file that is not shared with flock(2), as iptables does.
        using var locked = File.OpenHandle(lockFile, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        using var table = new LegacyTable(family, name);
        table.DeleteChain(chain);
    }

    private static IReadOnlyList<string> ListLegacyChains(AddressFamily family, string name)
    {
        using var table = new LegacyTable(family, name);
        return table.ListChains();
    }

    private static string? TargetOf(JsonElement statement) =>
        statement.ValueKind == JsonValueKind.Object && statement.TryGetProperty("jump", out var jump) ? jump.GetProperty("target").GetString() : null;

    private List<JsonElement> List(string command, string kind) =>
    [
        .. JsonElement.Parse(_nft.RunJson(command)).GetProperty("nftables").EnumerateArray()
            .Where(item => item.TryGetProperty(kind, out _)).Select(item => item.GetProperty(kind)),
    ];

    [GeneratedRegex(@"^ip6? (filter|nat|mangle|raw)\z")]
    private static partial Regex IptablesTable();

    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9_-]*\z")]
    private static partial Regex PlainName();

    /// <param name="Table">As FAMILY NAME.</param>
    private sealed record Chain(string Table, string Name, bool IsBase);
}
