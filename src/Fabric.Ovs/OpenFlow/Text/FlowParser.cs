using System.Diagnostics.CodeAnalysis;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Reads whole flows.</summary>
internal static class FlowParser
{
    internal static Flow Read(string text)
    {
        var (head, actions) = SplitActions(text);
        var flow = new Flow();
        var match = new List<string>();
        foreach (var term in FlowTerms.Split(head))
        {
            var (name, value) = FlowTerms.SplitTerm(term);
            switch (name)
            {
                case "cookie":
                    flow = flow with { Cookie = (ulong)NumberText.Read(value, ulong.MaxValue, name) };
                    break;
                case "table":
                    flow = flow with { Table = (byte)NumberText.Read(value, 254, name) };
                    break;
                case "priority":
                    flow = flow with { Priority = ReadUInt16(name, value) };
                    break;
                case "idle_timeout":
                    flow = flow with { IdleTimeout = ReadUInt16(name, value) };
                    break;
                case "hard_timeout":
                    flow = flow with { HardTimeout = ReadUInt16(name, value) };
                    break;
                case "importance":
                    flow = flow with { Importance = ReadUInt16(name, value) };
                    break;
                // Statistics of a dump without --no-stats: not part of the flow.
                case "duration" or "n_packets" or "n_bytes" or "idle_age" or "hard_age":
                    break;
                case var _ when ReadFlag(name) is var flag and not FlowFlags.None:
                    flow = flow with { Flags = flow.Flags | flag };
                    break;
                default:
                    match.Add(term);
                    break;
            }
        }

        flow = flow with { Match = MatchParser.Read(match) };
        return flow with { Actions = ActionParser.Read(actions, flow.Match) };
    }

    /// <summary>Runs a parser, and returns its exception as an error message.</summary>
    internal static bool TryParse<T>(
        string text, Func<string, T> read, [NotNullWhen(true)] out T? value, [NotNullWhen(false)] out string? fault)
        where T : class
    {
        try
        {
            (value, fault) = (read(text), null);
            return true;
        }
        catch (FormatException exception)
        {
            (value, fault) = (null, exception.Message);
        }
        catch (ArgumentException exception)
        {
            // A constructor rejected the combination, such as force without commit.
            (value, fault) = (null, exception.Message.Replace($" (Parameter '{exception.ParamName}')", "", StringComparison.Ordinal));
        }

        return false;
    }

    private static (string Head, string Actions) SplitActions(string text)
    {
        foreach (var word in (ReadOnlySpan<string>)["actions=", "action="])
        {
            var at = text.IndexOf(word, StringComparison.Ordinal);
            if (at == 0 || (at > 0 && (text[at - 1] == ',' || char.IsWhiteSpace(text[at - 1]))))
                return (text[..at], text[(at + word.Length)..]);
        }

        throw new FormatException("there is no actions=; to drop packets, write actions=drop");
    }

    private static ushort ReadUInt16(string name, string? value) => (ushort)NumberText.Read(value, ushort.MaxValue, name);

    private static FlowFlags ReadFlag(string name) => name switch
    {
        "send_flow_rem" => FlowFlags.SendFlowRemoved,
        "check_overlap" => FlowFlags.CheckOverlap,
        "reset_counts" => FlowFlags.ResetCounts,
        "no_packet_counts" => FlowFlags.NoPacketCounts,
        "no_byte_counts" => FlowFlags.NoByteCounts,
        _ => FlowFlags.None,
    };
}
