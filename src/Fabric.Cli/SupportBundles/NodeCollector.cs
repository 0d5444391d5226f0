using System.Net.Sockets;
using System.Text.Json;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Collects this host's part of a support bundle. Each file is collected independently, because the agent or Open vSwitch may be down.</summary>
internal sealed class NodeCollector(string journal, string adminSocket, string ovsDatabase, string ovsRunDirectory)
{
    private static readonly AddressFamily[] s_families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    public async Task CollectAsync(SupportBundle bundle, DateTimeOffset since, CancellationToken cancellationToken)
    {
        var (folder, bridge) = (bundle.FolderOf(await FindNodeNameAsync(cancellationToken) ?? Environment.MachineName), "br-fabric");
        var missing = new List<string>();
        await TryAsync(SupportBundle.JournalFile, async file =>
        {
            await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
            await JournalBundle.ExportAsync(history, file, await JournalBundle.FindStartAsync(history, since, cancellationToken), null, null,
                cancellationToken);
            bridge = (await history.StateAtAsync((EventBound?)null, cancellationToken)).State.Bridge.Configured?.Bridge ?? bridge;
        });
        foreach (var featureFile in InstalledFeatures.Of<IBundleFile>())
        {
            if (Path.Combine(Path.GetDirectoryName(Path.GetFullPath(journal))!, featureFile.Name) is var path && File.Exists(path))
                await TryAsync(featureFile.Name, file => Task.Run(() => featureFile.Copy(path, file, since, redaction: null), cancellationToken));
        }
        using var agent = new AgentClient(adminSocket);
        foreach (var path in (string[])[AdminPaths.Status, AdminPaths.Members, AdminPaths.Actors])
            await TryAsync($"{Path.GetFileName(path)}.json", file => agent.DownloadAsync(path, file, cancellationToken));
        await TryAsync("verify.json", async file => await File.WriteAllTextAsync(file, JsonSerializer.Serialize(
            await new Verifier(journal, ovsDatabase, ovsRunDirectory, TimeProvider.System).VerifyAsync(cancellationToken), AdminJson.Default.Verification),
                cancellationToken));
        await TryAsync("flows.txt", async file =>
        {
            var live = await LiveSwitch.ReadAsync(bridge, ovsDatabase, ovsRunDirectory, TimeProvider.System, cancellationToken);
            await File.WriteAllLinesAsync(file, live.Flows.Values.OrderBy(f => f.Table).ThenByDescending(f => f.Priority).Select(f => $"{f}"),
                cancellationToken);
            await File.WriteAllLinesAsync(Path.Combine(folder, "groups.txt"), live.Groups.Select(group => $"{group}"), cancellationToken);
            await File.WriteAllLinesAsync(Path.Combine(folder, "ovs-interfaces.txt"), live.Rows.Interfaces.Values.Select(i =>
                $"{i.Name} ofport={i.OfPort} type={i.Type} mtu={i.Mtu} options={Humanize.List(i.Options.Select(o => $"{o.Key}={o.Value}"))} error={i.Error}"),
                    cancellationToken);
        });
        await TryAsync("network.txt", file => File.WriteAllLinesAsync(file, DumpHostNetwork(), cancellationToken));
        await TryAsync("nftables.txt", file =>
        {
            using var nft = Nftables.Open();
            return File.WriteAllTextAsync(file, nft.Run("list ruleset"), cancellationToken);
        });
        if (missing.Count > 0)
            await File.WriteAllLinesAsync(Path.Combine(folder, SupportBundle.MissingFile), missing, cancellationToken);

        async Task TryAsync(string name, Func<string, Task> write)
        {
            try
            {
                await write(Path.Combine(folder, name));
            }
            catch (Exception e) when (e is CommandException or HistoryException or JournalException or NetlinkException or NftablesException
                or SystemCallException or IOException or UnauthorizedAccessException)
            {
                File.Delete(Path.Combine(folder, name));
                missing.Add($"{name}: {Printable.Escape(e.Message)}");
                bundle.ReportMissing(name, e.Message);
            }
        }
    }

    /// <returns>Null if the journal can't be read. Collecting the journal reports why.</returns>
    private async Task<string?> FindNodeNameAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
            return (await history.StateAtAsync((EventBound?)null, cancellationToken)).State.Agent?.Node.Value;
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            return null;
        }
    }

    /// <summary>Approximates the output of <c>ip</c> from netlink, because the image lacks that program.</summary>
    private static List<string> DumpHostNetwork()
    {
        using var netlink = RouteNetlink.Open();
        var links = netlink.ListLinks();
        var names = links.ToDictionary(link => link.Index, link => link.Name);
        string Device(int index) => names.TryGetValue(index, out var name) ? $" dev {name}" : "";
        static string Part(string word, object? value) => value is null ? "" : $" {word} {value}";
        return
        [
            $"# Linux {File.ReadAllText("/proc/sys/kernel/osrelease").Trim()}", "", "# links",
            .. links.Select(l => $"{l.Index}: {l.Name} <{l.Flags}> mtu {l.MtuBytes}{Part("type", l.Kind.Length > 0 ? l.Kind : null)}"
                + Part("address", l.Mac.GetAddressBytes().Length == 6 ? MacAddress.From(l.Mac) : null)),
            "", "# addresses",
                .. netlink.ListAddresses().Select(a => $"{a.Address}/{a.PrefixLength}{Device(a.LinkIndex)} scope {a.Scope}{Part("valid for", a.ValidFor)}"),
            "", "# routes", .. s_families.SelectMany(family => netlink.ListRoutes(family, table: null)).Select(r =>
                $"{r.Kind.ToString().ToLowerInvariant()} {r.Destination}{Part("via", r.Gateway)}{Device(r.LinkIndex)} table {r.Table}"
                + $"{Part("src", r.Source)}{Part("metric", r.Metric)}{Part("mtu", r.MtuBytes)}"),
            "", "# routing rules", .. netlink.ListRules().Select(rule => $"{rule.Family} {rule}"),
            "", "# neighbors", .. s_families.SelectMany(family => netlink.ListNeighbours(family)).Select(n =>
                $"{n.Address}{Device(n.LinkIndex)}{Part("lladdr", n.Mac?.GetAddressBytes().Length == 6 ? MacAddress.From(n.Mac) : null)} {n.State}"),
        ];
    }
}
