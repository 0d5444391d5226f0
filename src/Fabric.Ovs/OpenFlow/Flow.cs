using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// A flow as a value: equal content means equal flows. <see cref="ToString"/> is the line that
/// <c>ovs-ofctl -O OpenFlow15 --no-stats --no-names dump-flows</c> prints for it, without the leading blank.
/// </summary>
public sealed record Flow
{
    /// <summary>The table, 0–254.</summary>
    public byte Table { get; init; }

    /// <summary>The priority; the highest wins. 32768 is OpenFlow's default and is not printed.</summary>
    public ushort Priority { get; init; } = 32768;

    /// <summary>An opaque value chosen by the controller; not part of the flow's identity.</summary>
    public ulong Cookie { get; init; }

    /// <summary>The packets that the flow applies to.</summary>
    public Match Match { get; init; } = Match.Any;

    /// <summary>The actions applied to matching packets.</summary>
    public ActionList Actions { get; init; } = ActionList.Drop;

    /// <summary>The flow expires after this many seconds without a packet; 0 for never.</summary>
    public ushort IdleTimeout { get; init; }

    /// <summary>The flow expires after this many seconds; 0 for never.</summary>
    public ushort HardTimeout { get; init; }

    /// <summary>Precedence against eviction (OpenFlow 1.4+); 0 unless eviction is in use.</summary>
    public ushort Importance { get; init; }

    /// <summary>Flags.</summary>
    public FlowFlags Flags { get; init; }

    /// <summary>What identifies the flow.</summary>
    public FlowKey Key => new(Table, Priority, Match);

    /// <summary>
    /// Reads a line of <c>ovs-ofctl dump-flows</c> (what <see cref="ToString"/> writes, with or without statistics), or what
    /// one would type for <c>add-flow</c>.
    /// </summary>
    /// <exception cref="FormatException">The text is malformed, or has an action that this library can't express.</exception>
    public static Flow Parse(string text) =>
        TryParse(text, out var flow, out var fault) ? flow : throw new FormatException($"{fault}, in '{text}'");

    /// <summary>Like <see cref="Parse"/>; <paramref name="fault"/> says what is wrong with the text.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out Flow? flow, [NotNullWhen(false)] out string? fault)
    {
        ArgumentNullException.ThrowIfNull(text);
        return FlowParser.TryParse(text, FlowParser.Read, out flow, out fault);
    }

    /// <summary>Formats the flow as ovs-ofctl does.</summary>
    public override string ToString()
    {
        var s = new StringBuilder(160);
        if (Cookie != 0) s.Append(CultureInfo.InvariantCulture, $"cookie=0x{Cookie:x}, ");
        if (Table != 0) s.Append(CultureInfo.InvariantCulture, $"table={Table}, ");
        if (IdleTimeout != 0) s.Append(CultureInfo.InvariantCulture, $"idle_timeout={IdleTimeout}, ");
        if (HardTimeout != 0) s.Append(CultureInfo.InvariantCulture, $"hard_timeout={HardTimeout}, ");
        if ((Flags & FlowFlags.SendFlowRemoved) != 0) s.Append("send_flow_rem ");
        if ((Flags & FlowFlags.CheckOverlap) != 0) s.Append("check_overlap ");
        if ((Flags & FlowFlags.ResetCounts) != 0) s.Append("reset_counts ");
        if ((Flags & FlowFlags.NoPacketCounts) != 0) s.Append("no_packet_counts ");
        if ((Flags & FlowFlags.NoByteCounts) != 0) s.Append("no_byte_counts ");
        if (Importance != 0) s.Append(CultureInfo.InvariantCulture, $"importance={Importance}, ");
        var start = s.Length;
        MatchText.Append(s, Match, Priority);
        if (s.Length > start) s.Append(' ');
        s.Append("actions=");
        Actions.AppendTo(s, 0);
        return s.ToString();
    }
}

/// <summary>What identifies a flow in a bridge: adding a flow with an equal key replaces the old one.</summary>
/// <param name="Table">The table.</param>
/// <param name="Priority">The priority; the highest wins.</param>
/// <param name="Match">The match.</param>
public sealed record FlowKey(byte Table, ushort Priority, Match Match)
{
    /// <summary>Formats the key as ovs-ofctl prints a flow, without the actions.</summary>
    public override string ToString()
    {
        var s = new StringBuilder();
        if (Table != 0) s.Append(CultureInfo.InvariantCulture, $"table={Table}, ");
        MatchText.Append(s, Match, Priority);
        return s.ToString();
    }
}

/// <summary>Flags of a flow (OpenFlow 1.5.1, 7.3.4.1, ofp_flow_mod_flags).</summary>
[Flags]
public enum FlowFlags
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>Send a flow-removed message when the flow expires or is deleted.</summary>
    SendFlowRemoved = 1,

    /// <summary>Refuse the flow when one of equal priority overlaps it.</summary>
    CheckOverlap = 2,

    /// <summary>Start the counters of a replaced or modified flow at zero.</summary>
    ResetCounts = 4,

    /// <summary>Do not count packets; Open vSwitch counts nevertheless.</summary>
    NoPacketCounts = 8,

    /// <summary>Do not count bytes; Open vSwitch counts nevertheless.</summary>
    NoByteCounts = 16,
}

/// <summary>An installed flow with its counters.</summary>
/// <param name="Flow">The flow.</param>
/// <param name="Packets">Packets that matched.</param>
/// <param name="Bytes">Their bytes.</param>
/// <param name="Age">Time since the flow was added.</param>
public sealed record FlowStatistics(Flow Flow, ulong Packets, ulong Bytes, TimeSpan Age);
