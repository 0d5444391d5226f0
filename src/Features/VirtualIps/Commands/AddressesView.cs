using System.Globalization;
using Fabric.CommandLine.Output;

namespace Fabric.VirtualIps;

/// <summary>Prints the cluster's virtual IPs as text.</summary>
internal static class AddressesView
{
    private const int MaxNodesNamed = 5;

    public static void Write(AddressesAnswer a, bool verbose, TextWriter output)
    {
        var pools = new Table("POOL", "ADDRESSES", "USED", "FREE", "QUARANTINED");
        foreach (var p in a.Pools)
            pools.Add(p.Pool, Words.List(p.Ranges), $"{p.Used}",
                p.Free == long.MaxValue ? "2^63 or more" : p.Free.ToString(CultureInfo.InvariantCulture), $"{p.Quarantined}");
        pools.Write(output);
        output.Write("\n");
        // The reason comes last: a terminal may cut it.
        var addresses = new Table(["ADDRESS", "OWNER", .. verbose ? (string[])["POOL", "ASSIGNED", "CANDIDATES"] : [], "NODE", "SINCE", "BECAUSE"]);
        foreach (var e in a.Addresses)
        {
            var isUsed = e.State == "used";
            string[] more = verbose ? [e.Pool, isUsed ? Words.Time(e.Since, a.At) : "", e.Place?.Among is { } among ? Words.List(among) : ""] : [];
            addresses.Add(isUsed
                ? [e.Address.ToString(), e.Holder.ToString(), .. more, e.Place?.Node?.Value, Words.Time(e.Place?.Since, a.At),
                    e.Place?.Reason ?? "not known yet"]
                : [e.Address.ToString(), "", .. more, "", Words.Time(e.Since, a.At), $"quarantined: {e.Holder} had it last"]);
        }
        addresses.Write(output, Terminal.Columns(verbose));
        if (verbose)
            WriteNodes(a, output);
        else
            WriteOthers(a, output);
        output.Write(a.AsOf is null ? $"as seen by {a.Node}; store: {Words.Cluster(a.Cluster, a.At)}\n" : $"as seen by {a.Node}\n");
    }

    private static void WriteNodes(AddressesAnswer a, TextWriter output)
    {
        output.Write("\n");
        var nodes = new Table("NODE", "STATE", "ADDRESSES", "SINCE", "BECAUSE");
        foreach (var n in a.Nodes ?? [])
            nodes.Add(n.Node.Value, n.State, $"{n.Addresses}", Words.Time(n.Since, a.At), n.Reason);
        nodes.Write(output);
    }

    /// <summary>Prints the members that can't or may not announce addresses.</summary>
    private static void WriteOthers(AddressesAnswer a, TextWriter output)
    {
        foreach (var others in (a.Nodes ?? []).Where(n => n.Reason is not null).GroupBy(n => (n.State, n.Reason)))
        {
            var names = string.Join(", ", others.Take(MaxNodesNamed).Select(n => n.Node));
            output.Write($"{names}{(others.Count() > MaxNodesNamed ? $" and {others.Count() - MaxNodesNamed} more" : "")} "
                + $"{(others.Key.State == "failed" ? "can't" : "may not")} announce: {others.Key.Reason}\n");
        }
    }
}
