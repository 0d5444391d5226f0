using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;

namespace Fabric.Ovs.Unixctl;

/// <summary>A connection that Open vSwitch tracks, by its first packet.</summary>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="TargetPort">0 for a protocol without ports.</param>
/// <param name="IsOpen">False: a TCP connection that has ended, which is remembered for a while.</param>
public readonly record struct TrackedConnection(int Zone, byte Protocol, IPAddress Source, IPAddress Target, ushort TargetPort, bool IsOpen);

/// <summary>One entry of a datapath's conntrack table, with what tells it from others of the same addresses.</summary>
/// <param name="SourcePort">For ICMP, the echo identifier.</param>
/// <param name="Responder">The source of the replies. It differs from the connection's target after DNAT.</param>
/// <param name="State">Of TCP and SCTP, as Open vSwitch prints it; otherwise empty.</param>
public readonly record struct TrackedEntry(
    TrackedConnection Connection, ushort SourcePort, IPAddress Responder, ushort ResponderPort, uint Mark, string State);

/// <summary>Reads the connections that a datapath tracks (<c>dpctl/dump-conntrack</c>, ovs-dpctl(8)); the kernel's and the userspace one alike.</summary>
public static class ConntrackDump
{
    /// <param name="datapathType">As in the column of a bridge: <c>system</c> or <c>netdev</c>.</param>
    /// <param name="zone">Null: all zones. The kernel's datapath has the host's own connections too, in zone 0.</param>
    /// <returns>
    /// The connections, as they come. TCP attempts without any answer are left out, and so are lines that are no connections: a newer Open vSwitch may know
    /// more than this library.
    /// </returns>
    /// <exception cref="UnixctlException">The daemon does not run, or has no such datapath.</exception>
    public static async IAsyncEnumerable<TrackedConnection> ReadAsync(
        UnixctlClient vswitchd, string datapathType, int? zone, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        string[] arguments = zone is null ? [NameOf(datapathType)] : [NameOf(datapathType), string.Create(CultureInfo.InvariantCulture, $"zone={zone}")];
        await foreach (var line in vswitchd.ReadLinesAsync("dpctl/dump-conntrack", arguments, cancellation).ConfigureAwait(false))
        {
            if (Parse(line) is { } connection) yield return connection;
        }
    }

    /// <summary>Reads the entries of all zones, unanswered ones too.</summary>
    /// <exception cref="UnixctlException">The daemon does not run, or has no such datapath.</exception>
    public static async IAsyncEnumerable<TrackedEntry> ReadEntriesAsync(
        UnixctlClient vswitchd, string datapathType, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        await foreach (var line in vswitchd.ReadLinesAsync("dpctl/dump-conntrack", [NameOf(datapathType)], cancellation).ConfigureAwait(false))
        {
            if (ParseEntry(line) is { } entry) yield return entry;
        }
    }

    /// <summary>How many connections are tracked in all zones, which costs nothing; null: the datapath can't tell, as the kernel's.</summary>
    /// <exception cref="UnixctlException">The daemon does not run.</exception>
    public static async Task<int?> CountAsync(UnixctlClient vswitchd, string datapathType, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        try
        {
            var text = await vswitchd.CallAsync("dpctl/ct-get-nconns", [NameOf(datapathType)], cancellation).ConfigureAwait(false);
            return int.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : null;
        }
        catch (UnixctlException exception) when (!exception.IsTransient)
        {
            return null;
        }
    }

    // Open vSwitch calls its datapaths so, whatever bridges they have.
    internal static string NameOf(string datapathType) => $"{datapathType}@ovs-{datapathType}";

    /// <summary>Reads a line of the list; null: it is no connection, or one that nobody has answered.</summary>
    public static TrackedConnection? Parse(ReadOnlySpan<char> line) => ParseEntry(line) is { State: not "SYN_SENT" } entry ? entry.Connection : null;

    /// <summary>Reads a line of the list; null: it is no connection.</summary>
    public static TrackedEntry? ParseEntry(ReadOnlySpan<char> line)
    {
        var comma = line.IndexOf(',');
        var state = After(line, "state=", ",)");
        if (comma < 0 || ProtocolOf(line[..comma]) is not { } protocol) return null;
        var first = After(line, "orig=(", ")");
        if (!IPAddress.TryParse(After(first, "src=", ","), out var source) || !IPAddress.TryParse(After(first, "dst=", ","), out var target)) return null;
        ushort port = 0;
        if (After(first, "dport=", ",") is { IsEmpty: false } given && !ushort.TryParse(given, NumberStyles.None, CultureInfo.InvariantCulture, out port))
            return null;
        // Zone 0 is not printed.
        _ = int.TryParse(After(line, ",zone=", ","), NumberStyles.None, CultureInfo.InvariantCulture, out var zone);
        var isOpen = state is not ("CLOSING" or "LAST_ACK" or "FIN_WAIT_2" or "TIME_WAIT" or "CLOSED");
        var reply = After(line, "reply=(", ")");
        return new TrackedEntry(new TrackedConnection(zone, protocol, source, target, port, isOpen),
            (ushort)(Number(first, "sport=") | Number(first, ",id=")), IPAddress.TryParse(After(reply, "src=", ","), out var responder) ? responder : target,
            (ushort)Number(reply, "sport="), Number(line, ",mark="), state.ToString());
    }

    /// <summary>0 if it is not printed.</summary>
    private static uint Number(ReadOnlySpan<char> text, string name) =>
        uint.TryParse(After(text, name, ","), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>What stands between the name and the next of the ends, or the end of the text; empty if the name is not there.</summary>
    private static ReadOnlySpan<char> After(ReadOnlySpan<char> text, string name, string ends)
    {
        var at = text.IndexOf(name, StringComparison.Ordinal);
        if (at < 0) return default;
        var rest = text[(at + name.Length)..];
        return rest.IndexOfAny(ends) is >= 0 and var end ? rest[..end] : rest;
    }

    private static byte? ProtocolOf(ReadOnlySpan<char> name) => name switch
    {
        "icmp" => 1,
        "tcp" => 6,
        "udp" => 17,
        "icmpv6" => 58,
        "sctp" => 132,
        _ => byte.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null,
    };
}
