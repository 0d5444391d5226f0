using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;

namespace Fabric.Ovs.Unixctl;

/// <summary>A conntrack entry of Open vSwitch, identified by its original direction.</summary>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="TargetPort">0 for a protocol without ports.</param>
/// <param name="IsOpen">False for a closed TCP connection whose entry has not expired yet.</param>
public readonly record struct TrackedConnection(int Zone, byte Protocol, IPAddress Source, IPAddress Target, ushort TargetPort, bool IsOpen);

/// <summary>An entry of a datapath's conntrack table, with the fields that distinguish connections between the same addresses.</summary>
/// <param name="SourcePort">For ICMP, the echo identifier.</param>
/// <param name="Responder">The source of the replies. It differs from the connection's target after DNAT.</param>
/// <param name="State">The TCP or SCTP state, as Open vSwitch prints it; otherwise empty.</param>
public readonly record struct TrackedEntry(
    TrackedConnection Connection, ushort SourcePort, IPAddress Responder, ushort ResponderPort, uint Mark, string State)
{
    /// <summary>The outcome of the TCP handshake. Available only in a detailed dump of the userspace datapath.</summary>
    public TcpHandshake Handshake { get; init; }

    /// <summary>The time until the entry expires. Only a detailed listing has it.</summary>
    public uint TimeoutSeconds { get; init; }
}

/// <summary>The answer to a SYN.</summary>
public enum TcpHandshake
{
    /// <summary>The entry lacks this information.</summary>
    Unknown,

    /// <summary>The SYN has not been answered yet.</summary>
    Pending,

    /// <summary>A SYN-ACK.</summary>
    Accepted,

    /// <summary>A reset.</summary>
    Reset,
}

/// <summary>Reads the connections that a datapath tracks (<c>dpctl/dump-conntrack</c>, ovs-dpctl(8)); the kernel's and the userspace one alike.</summary>
public static class ConntrackDump
{
    /// <summary>The most entries to dump from the userspace datapath. More would block ovs-vswitchd's main thread for over a second.</summary>
    public const int MaxUserspaceEntries = 250_000;

    /// <param name="datapathType">The bridge's <c>datapath_type</c>: <c>system</c> or <c>netdev</c>.</param>
    /// <param name="zone">Null: all zones. The kernel's datapath has the host's own connections too, in zone 0.</param>
    /// <returns>Streams the connections. Skips unanswered TCP attempts, and unrecognized lines, which a newer Open vSwitch may print.</returns>
    /// <exception cref="UnixctlException">The daemon does not run, or has no such datapath.</exception>
    public static async IAsyncEnumerable<TrackedConnection> ReadAsync(
        UnixctlClient vswitchd, string datapathType, int? zone, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        string[] arguments = zone is null
            ? [DatapathOf(datapathType)]
            : [DatapathOf(datapathType), string.Create(CultureInfo.InvariantCulture, $"zone={zone}")];
        await foreach (var line in vswitchd.ReadLinesAsync("dpctl/dump-conntrack", arguments, cancellation).ConfigureAwait(false))
        {
            if (Parse(line) is { } connection) yield return connection;
        }
    }

    /// <summary>Reads the entries of all zones, unanswered ones too, each with its handshake and timeout.</summary>
    /// <exception cref="UnixctlException">The daemon does not run, or has no such datapath.</exception>
    public static IAsyncEnumerable<TrackedEntry> ReadDetailsAsync(UnixctlClient vswitchd, string datapathType, CancellationToken cancellation) =>
        ListAsync(vswitchd, ["-m", "-s", DatapathOf(datapathType)], cancellation);

    private static async IAsyncEnumerable<TrackedEntry> ListAsync(
        UnixctlClient vswitchd, string[] arguments, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        await foreach (var line in vswitchd.ReadLinesAsync("dpctl/dump-conntrack", arguments, cancellation).ConfigureAwait(false))
        {
            if (ParseEntry(line) is { } entry) yield return entry;
        }
    }

    /// <summary>The number of entries in all zones, which is cheap to read. Null if the datapath does not report it, as with the kernel's.</summary>
    /// <exception cref="UnixctlException">The daemon does not run.</exception>
    public static async Task<int?> CountAsync(UnixctlClient vswitchd, string datapathType, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        try
        {
            var text = await vswitchd.CallAsync("dpctl/ct-get-nconns", [DatapathOf(datapathType)], cancellation).ConfigureAwait(false);
            return int.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : null;
        }
        catch (UnixctlException exception) when (!exception.IsTransient)
        {
            return null;
        }
    }

    // A datapath's name depends only on its type, not on its bridges.
    internal static string DatapathOf(string datapathType) => $"{datapathType}@ovs-{datapathType}";

    /// <summary>Parses a line of the dump; null for an unrecognized line or an unanswered connection.</summary>
    public static TrackedConnection? Parse(ReadOnlySpan<char> line) => ParseEntry(line) is { State: not "SYN_SENT" } entry ? entry.Connection : null;

    /// <summary>Parses a line of the dump; null if it is not an entry.</summary>
    public static TrackedEntry? ParseEntry(ReadOnlySpan<char> line)
    {
        var comma = line.IndexOf(',');
        var details = Extract(line, "protoinfo=(", ")");
        var state = ParseState(details);
        if (comma < 0 || ProtocolOf(line[..comma]) is not { } protocol) return null;
        var orig = Extract(line, "orig=(", ")");
        if (!IPAddress.TryParse(Extract(orig, "src=", ","), out var source) || !IPAddress.TryParse(Extract(orig, "dst=", ","), out var target)) return null;
        ushort port = 0;
        if (Extract(orig, "dport=", ",") is { IsEmpty: false } dport && !ushort.TryParse(dport, NumberStyles.None, CultureInfo.InvariantCulture, out port))
            return null;
        // Zone 0 is not printed.
        _ = int.TryParse(Extract(line, ",zone=", ","), NumberStyles.None, CultureInfo.InvariantCulture, out var zone);
        var isOpen = state is not ("CLOSING" or "LAST_ACK" or "FIN_WAIT_2" or "TIME_WAIT" or "CLOSED");
        var reply = Extract(line, "reply=(", ")");
        return new TrackedEntry(new TrackedConnection(zone, protocol, source, target, port, isOpen),
            (ushort)(ParseNumber(orig, "sport=") | ParseNumber(orig, ",id=")),
            IPAddress.TryParse(Extract(reply, "src=", ","), out var responder) ? responder : target,
            (ushort)ParseNumber(reply, "sport="), ParseNumber(line, ",mark="), state.ToString())
        {
            Handshake = ParseHandshake(details),
            TimeoutSeconds = ParseNumber(line, ",timeout="),
        };
    }

    /// <summary>Parses the protocol state. A detailed dump has one for each direction.</summary>
    private static ReadOnlySpan<char> ParseState(ReadOnlySpan<char> details) => Extract(details, "state_orig=", ",") switch
    {
        "" => Extract(details, "state=", ","),
        "ESTABLISHED" => Extract(details, "state_reply=", ","),
        var original => original,
    };

    private static TcpHandshake ParseHandshake(ReadOnlySpan<char> details)
    {
        var reply = Extract(details, "state_reply=", ",");
        if (reply is not "TIME_WAIT")
            return reply switch { "" => TcpHandshake.Unknown, "CLOSED" => TcpHandshake.Pending, _ => TcpHandshake.Accepted };
        // Any reset leads to TIME_WAIT, so the state does not tell a refused SYN from a connection that ended later. The flags do: after a SYN-ACK, both
        // directions have window scaling or neither has. So scaling in the original direction alone means that no SYN-ACK came.
        if (Extract(details, "flags_reply=", ",").Contains("WINDOW_SCALE", StringComparison.Ordinal))
            return TcpHandshake.Accepted;
        return Extract(details, "flags_orig=", ",").Contains("WINDOW_SCALE", StringComparison.Ordinal) ? TcpHandshake.Reset : TcpHandshake.Unknown;
    }

    /// <summary>Parses the number after a name; 0 if the name is missing.</summary>
    private static uint ParseNumber(ReadOnlySpan<char> text, string name) =>
        uint.TryParse(Extract(text, name, ","), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The text from after the name up to the next delimiter or the end; empty if the name is missing.</summary>
    private static ReadOnlySpan<char> Extract(ReadOnlySpan<char> text, string name, string delimiters)
    {
        var at = text.IndexOf(name, StringComparison.Ordinal);
        if (at < 0) return default;
        var rest = text[(at + name.Length)..];
        return rest.IndexOfAny(delimiters) is >= 0 and var end ? rest[..end] : rest;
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
