using System.Globalization;

namespace Fabric.Bgp.Agent;

/// <summary>The parts of bgpd's configuration that <see cref="FrrChanges"/> compares.</summary>
internal sealed class FrrState
{
    /// <summary>Null for a configuration file, or if the version can't be parsed.</summary>
    public Version? Version { get; private set; }

    public uint? Asn { get; private set; }

    /// <summary>The commands directly under <c>router bgp</c>.</summary>
    public HashSet<string> Settings { get; } = [];

    /// <summary>The line count of each route map and prefix list. An agent that was killed may have left one incomplete.</summary>
    public Dictionary<string, int> Filters { get; } = new(StringComparer.Ordinal);

    /// <summary>Each neighbor's description command; null if it has none yet.</summary>
    public Dictionary<string, string?> Neighbors { get; } = new(StringComparer.Ordinal);

    /// <summary>The commands in each <c>address-family</c> section: false is IPv4, true IPv6.</summary>
    public Dictionary<bool, HashSet<string>> Families { get; } = new() { [false] = [], [true] = [] };

    /// <param name="text">The output of <c>show running-config</c>, or the file that bgpd starts with.</param>
    public static FrrState Parse(string text)
    {
        var state = new FrrState();
        string? routeMap = null;
        HashSet<string>? family = null;
        foreach (var line in text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '!'))
        {
            switch (line.Split(' '))
            {
                case ["exit-address-family"]:
                    family = null;
                    break;
                case var _ when family is not null:
                    family.Add(line);
                    break;
                case ["route-map", var name, ..]:
                    state.CountFilterLine(routeMap = $"route-map {name}");
                    break;
                case var _ when routeMap is not null:
                    state.CountFilterLine(routeMap);
                    routeMap = line == "exit" ? null : routeMap;
                    break;
                case [var kind and ("ip" or "ipv6"), "prefix-list", var name, ..]:
                    state.CountFilterLine($"{kind} prefix-list {name}");
                    break;
                case ["frr", "version", var version]:
                    state.Version = Version.TryParse(version.Split('-', '_', '+')[0], out var number) ? number : null;
                    break;
                case ["router", "bgp", var asn]:
                    state.Asn = uint.Parse(asn, CultureInfo.InvariantCulture);
                    break;
                case ["address-family", var name, ..]:
                    family = state.Families[name == "ipv6"];
                    break;
                case ["neighbor", var key, var setting, ..] when setting != "shutdown":
                    state.Neighbors[key] = setting == "description" ? line : state.Neighbors.GetValueOrDefault(key);
                    break;
                default:
                    state.Settings.Add(line);
                    break;
            }
        }
        return state;
    }

    private void CountFilterLine(string filter) => Filters[filter] = Filters.GetValueOrDefault(filter) + 1;
}
