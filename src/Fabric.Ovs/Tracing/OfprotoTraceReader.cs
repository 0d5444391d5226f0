using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>
/// Reads the output of ofproto/trace: a line for each flow that the packet matched, its actions below it, and their outcome below these. The reader
/// applies the actions' writes to the packet itself, because the output has the whole packet only at the end.
/// </summary>
internal sealed partial class OfprotoTraceReader(Packet packet, FlowTables flows)
{
    private readonly List<Step> _steps = [];
    private readonly List<(OfPort Port, Packet Packet, Step Step)> _outputs = [];
    private readonly Queue<Packet> _recirculated = new();

    // The flows and group buckets that enclose the current line.
    private readonly Stack<(int Indent, Step Step, Packet? SavedPacket)> _scopes = new();
    private readonly Queue<string> _repeatedLines = new();
    private (DropReason Reason, Step Step)? _dropped;
    private Packet _packet = packet;

    private string? _bridge;

    // The indentation of another bridge's name, while the lines of that bridge are skipped.
    private int? _otherBridgeIndent;

    internal PacketTrace Read(string text)
    {
        foreach (var line in text.Split('\n'))
        {
            if (IsInOtherBridge(line)) continue;
            if (line.StartsWith("Flow: ", StringComparison.Ordinal))
                _packet = _recirculated.TryDequeue(out var tracked) ? ReadFlow(line["Flow: ".Length..], tracked) : _packet;
            else if (line.StartsWith("Final flow: ", StringComparison.Ordinal)) CloseScopes(0);
            else if (StepLine().Match(line) is { Success: true } found) BeginStep(found, IndentOf(line));
            else if (_scopes.Count > 0 && line.StartsWith("    ", StringComparison.Ordinal)) ReadActionLine(line.Trim(), IndentOf(line));
        }

        if (_steps.Count == 0) throw new FormatException($"ofproto/trace printed no flow: {text}");
        var (reason, end) = _dropped ?? (DropReason.NoOutput, _steps[^1]);
        var outputs = _outputs.Select(output => new TraceOutput(output.Port, output.Packet.OnTheWire(), FlowOf(output.Step)!));
        return new PacketTrace(
            [.. _steps.Select(step => new TraceStep(step.Table, FlowOf(step), step.Before, step.After, [.. step.Notes]))],
            _outputs.Count > 0 ? new TraceVerdict.Sent([.. outputs]) : new TraceVerdict.Dropped(reason, end.Table, FlowOf(end)));
    }

    /// <summary>The step's flow from the given tables; if they lack it, the printed match with the actions that were carried out.</summary>
    private Flow? FlowOf(Step step) =>
        step.Flow is null ? null : flows.Find(step.Flow.Key) ?? step.Flow with { Actions = [.. step.Actions] };

    /// <summary>
    /// Reads a packet as ovs-vswitchd prints it. The text lacks fields that can't be matched, and tun_id unless the packet was received with it: both
    /// are taken from <paramref name="previous"/>. Terms that this library does not know are skipped.
    /// </summary>
    internal static Packet ReadFlow(string text, Packet previous)
    {
        var terms = FlowTerms.Split(text).Where(term => FlowTerms.SplitTerm(term) is var (name, value)
            && (value is null || name is "dl_vlan" or "dl_vlan_pcp" || FieldNames.IsKnown(name)));
        var printed = Packet.From(MatchParser.Read(terms));
        return previous.Fields.Where(pair => !pair.Key.Matchable || pair.Key == OxmField.TunId)
            .Aggregate(printed, (packet, pair) => packet.With(pair.Key, pair.Value));
    }

    /// <summary>
    /// Whether a line belongs to another bridge. After output to a patch port or a userspace tunnel, ofproto/trace continues on the next bridge, but
    /// this trace ends at the output.
    /// </summary>
    private bool IsInOtherBridge(string line)
    {
        var text = line.AsSpan().TrimStart(' ');
        var spaces = line.Length - text.Length;
        if (text.StartsWith("bridge(\"", StringComparison.Ordinal))
        {
            _bridge ??= text.ToString();
            _otherBridgeIndent = text.SequenceEqual(_bridge) ? null : _otherBridgeIndent ?? spaces;
        }
        else if (spaces <= _otherBridgeIndent && text.Length > 0 && text[0] != '-')
        {
            _otherBridgeIndent = null;
        }
        return _otherBridgeIndent is not null;
    }

    private static int IndentOf(string line) => (line.Length - line.AsSpan().TrimStart(' ').Length) / 4;

    private void BeginStep(System.Text.RegularExpressions.Match line, int indent)
    {
        CloseScopes(indent);
        var table = byte.Parse(line.Groups["table"].ValueSpan, CultureInfo.InvariantCulture);
        var flow = line.Groups["flow"] is { Success: true } found
            ? Flow.Parse($"table={table},cookie={(line.Groups["cookie"] is { Success: true } cookie ? cookie.Value : "0")}," +
                $"{found.Value.Replace("priority ", "priority=", StringComparison.Ordinal)} actions=drop")
            : null;
        var step = new Step(table, flow, _packet);
        if (flow is null) _dropped = (DropReason.NoMatch, step);
        _steps.Add(step);
        _scopes.Push((indent, step, null));
    }

    /// <summary>Ends the flows and buckets that are indented by <paramref name="indent"/> or more.</summary>
    private void CloseScopes(int indent)
    {
        while (_scopes.TryPeek(out var inner) && inner.Indent >= indent)
        {
            _scopes.Pop();
            if (inner.SavedPacket is { } packet) _packet = packet;
            else inner.Step.After = _packet;
        }
    }

    private void ReadActionLine(string text, int indent)
    {
        if (text.StartsWith("->", StringComparison.Ordinal) || text.StartsWith(">>", StringComparison.Ordinal))
        {
            ReadOutcome(text.Trim('-', '>', '<', ' '));
            return;
        }

        CloseScopes(indent);
        if (!_scopes.TryPeek(out var scope) || scope.Step.Flow is not { } flow) return;
        if (text.StartsWith("bucket ", StringComparison.Ordinal)) _scopes.Push((indent, scope.Step, _packet));
        else if (_repeatedLines.TryPeek(out var repeated) && repeated == text) _repeatedLines.Dequeue();
        else if (text == "drop" && scope.Step.Actions.Count > 0) return;
        else if (text == "drop") _dropped = (DropReason.ByFlow, scope.Step);
        else if (!FlowParser.TryParse(text, text => ActionParser.Read(text, flow.Match), out var actions, out _)) scope.Step.Notes.Add(text);
        else ApplyAction(actions[0], scope.Step, isFlowAction: scope.SavedPacket is null);
    }

    private void ApplyAction(FlowAction action, Step step, bool isFlowAction)
    {
        if (isFlowAction) step.Actions.Add(action);
        switch (action)
        {
            case OutputAction output:
                _outputs.Add((output.Port == OfPort.InPort ? new OfPort((uint)_packet[OxmField.InPort]) : output.Port, _packet, step));
                break;
            case OutputFieldAction output:
                _outputs.Add((OfPort.FromUInt16((ushort)_packet[output.Source]), _packet, step));
                break;
            case CtAction ct:
                // ofproto/trace prints ct's nested actions (NAT and exec) once more, each on a line of its own.
                foreach (var inner in ct.Actions) _repeatedLines.Enqueue(inner.ToString());
                if (ct.Table is not null) _recirculated.Enqueue(_packet);
                _packet = ConnectionTracker.ClearState(_packet);
                break;
            default:
                _packet = FieldWriter.Apply(action, _packet) ?? _packet;
                break;
        }
    }

    private void ReadOutcome(string text)
    {
        var step = _scopes.Peek().Step;
        DropReason? reason =
            text == "skipping output to input port" ? DropReason.SamePort
            : text == "Nonexistent output port" || text.EndsWith("is out of range", StringComparison.Ordinal) ? DropReason.NoSuchPort
            : text.EndsWith("decrement TTL exception", StringComparison.Ordinal) ? DropReason.TtlExpired
            : null;
        if (reason is { } dropReason) _dropped = (dropReason, step);
        if (reason is DropReason.SamePort or DropReason.NoSuchPort) _outputs.RemoveAt(_outputs.Count - 1);
        step.Notes.Add(text);
    }

    [GeneratedRegex(@"^ *(?<table>\d+)\. (No match\.|(?<flow>(\S+, )?priority \d+)(, cookie (?<cookie>0x[0-9a-f]+))?)$")]
    private static partial Regex StepLine();

    /// <summary>A flow whose actions are still being read.</summary>
    private sealed class Step(byte table, Flow? flow, Packet before)
    {
        internal byte Table { get; } = table;

        internal Flow? Flow { get; } = flow;

        internal Packet Before { get; } = before;

        internal Packet After { get; set; } = before;

        internal List<FlowAction> Actions { get; } = [];

        internal List<string> Notes { get; } = [];
    }
}
