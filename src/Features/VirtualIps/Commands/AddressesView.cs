using System.Globalization;
using Fabric.CommandLine.Output;

namespace Fabric.VirtualIps;

/// <summary>Prints the cluster's virtual IPs as text.</summary>
internal static class AddressesView
{
    private const int MaxNodesNamed = 5;

    public static void Write(AddressesResult result, bool verbose, TextOutput output)
    {
        var pools = new Table("POOL", "ADDRESSES", "USED", "FREE", "QUARANTINED");
        foreach (var p in result.Pools)
            pools.Add(p.Pool, Humanize.List(p.Ranges), $"{p.Used}",
                p.Free == long.MaxValue ? "2^63 or more" : p.Free.ToString(CultureInfo.InvariantCulture), $"{p.Quarantined}");
        pools.Write(output);
        output.WriteLine();
        // The reason comes last: a terminal may cut it.
        var addresses = new Table(["ADDRESS", "OWNER", .. verbose ? (string[])["POOL", "ASSIGNED", "CANDIDATES"] : [], "NODE", "SINCE", "BECAUSE"]);
        foreach (var e in result.Addresses)
        {
            var isUsed = e.State == "used";
            string[] details = verbose
                ? [e.Pool, isUsed ? Humanize.Time(e.Since, result.At) : "", e.Assignment?.Candidates is { } candidates ? Humanize.List(candidates) : ""]
                : [];
            addresses.Add(isUsed
                ? [e.Address.ToString(), e.Owner.ToString(), .. details, e.Assignment?.Node?.Value, Humanize.Time(e.Assignment?.Since, result.At),
                    e.Assignment?.Reason ?? "not known yet"]
                : [e.Address.ToString(), "", .. details, "", Humanize.Time(e.Since, result.At), $"quarantined: {e.Owner} had it last"]);
        }
        addresses.Write(output, Terminal.Columns(verbose));
        if (verbose)
            WriteNodes(result, output);
        else
            WriteUnavailableNodes(result, output);
        output.WriteLine(result.AsOf is null
            ? $"as seen by {result.Node}; store: {Humanize.StoreStatus(result.Cluster, result.At)}"
            : $"as seen by {result.Node}");
    }

    private static void WriteNodes(AddressesResult result, TextOutput output)
    {
        output.WriteLine();
        var nodes = new Table("NODE", "STATE", "ADDRESSES", "SINCE", "BECAUSE");
        foreach (var n in result.Nodes ?? [])
            nodes.Add(n.Node.Value, n.State, $"{n.Addresses}", Humanize.Time(n.Since, result.At), n.Reason);
        nodes.Write(output);
    }

    /// <summary>Prints the members that can't or may not announce addresses.</summary>
    private static void WriteUnavailableNodes(AddressesResult result, TextOutput output)
    {
        foreach (var group in (result.Nodes ?? []).Where(n => n.Reason is not null).GroupBy(n => (n.State, n.Reason)))
        {
            var names = string.Join(", ", group.Take(MaxNodesNamed).Select(n => n.Node));
            output.Write($"{names}{(group.Count() > MaxNodesNamed ? $" and {group.Count() - MaxNodesNamed} more" : "")} "
                + $"{(group.Key.State == "failed" ? "can't" : "may not")} announce: {group.Key.Reason}\n");
        }
    }
}
