namespace Fabric.Bgp.Agent;

/// <summary>Computes the commands that change bgpd's running configuration to the desired one. Only neighbors whose settings change are reset.</summary>
internal static class FrrChanges
{
    /// <summary>
    /// Keeps a new neighbor down until fully configured. Otherwise its OPEN has no address family, and routers then refuse it for a minute or more.
    /// </summary>
    public const string DefaultShutdown = "bgp default shutdown";

    public static List<string> Compute(FrrState running, FrrConfiguration desired)
    {
        var commands = new List<string>();
        // A filter (a route map or prefix list) is named by a hash of its content, so only its line count can differ, if it was left incomplete.
        foreach (var (filter, definition) in desired.Filters.Where(filter => running.Filters.GetValueOrDefault(filter.Key) != filter.Value.Length))
            commands.AddRange([.. running.Filters.ContainsKey(filter) ? [$"no {filter}"] : Array.Empty<string>(), .. definition]);
        if (running.Asn is { } other && other != desired.Asn)
            commands.Add($"no router bgp {other}");
        if (desired.Asn is { } asn && InstanceChanges(running.Asn == asn ? running : new FrrState(), desired) is [_, ..] changes)
            commands.AddRange([$"router bgp {asn}", .. changes, "exit"]);
        // Route maps first, because they name prefix lists.
        commands.AddRange(running.Filters.Keys.Except(desired.Filters.Keys).OrderDescending(StringComparer.Ordinal).Select(filter => $"no {filter}"));
        return commands;
    }

    private static List<string> InstanceChanges(FrrState running, FrrConfiguration desired)
    {
        List<string> commands = [.. desired.Settings.Append(DefaultShutdown).Where(setting => !HasSetting(running, setting))];
        // A neighbor's last command is its description, which is a hash of its settings. A stale neighbor is removed, and added again if still desired.
        var stale = running.Neighbors.Where(n => n.Value is null || n.Value != desired.Neighbors.GetValueOrDefault(n.Key)?[^1]).Select(n => n.Key).ToHashSet();
        string[] added = [.. desired.Neighbors.Keys.Where(key => stale.Contains(key) || !running.Neighbors.ContainsKey(key))];
        commands.AddRange(stale.Select(key => $"no neighbor {key}"));
        commands.AddRange(added.SelectMany(key => desired.Neighbors[key]));
        foreach (var (isV6, lines) in desired.Families)
        {
            var present = running.Families[isV6];
            var prefixes = lines.Select(PrefixOf).ToHashSet();
            string[] changes =
            [
                .. present.Select(PrefixOf).Where(prefix => prefix is not null && !prefixes.Contains(prefix)).Select(prefix => $"no network {prefix}"),
                // A changed route map needs no removal: the new command replaces the old one.
                .. lines.Where(line => !present.Contains(line) || stale.Any(key => line.StartsWith($"neighbor {key} ", StringComparison.Ordinal))),
            ];
            if (changes.Length > 0)
                commands.AddRange([FrrConfiguration.FamilyCommand(isV6), .. changes, "exit-address-family"]);
        }
        commands.AddRange(desired.Neighbors.Keys.Where(key => added.Contains(key) || running.Settings.Contains($"neighbor {key} shutdown"))
            .Select(key => $"no neighbor {key} shutdown"));
        return commands;
    }

    /// <summary>Whether a setting is in effect. FRR does not print the default restart time.</summary>
    private static bool HasSetting(FrrState running, string setting)
    {
        const string RestartTime = "bgp graceful-restart restart-time ";
        return running.Settings.Contains(setting) || setting == $"{RestartTime}{BgpNeighbor.DefaultRestartSeconds}"
            && !running.Settings.Any(other => other.StartsWith(RestartTime, StringComparison.Ordinal));
    }

    private static string? PrefixOf(string line) => line.Split(' ', 3) is ["network", var prefix, ..] ? prefix : null;
}
