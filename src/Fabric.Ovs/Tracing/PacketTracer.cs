using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>One run of a packet through the tables, in the order of steps of ofproto/ofproto-dpif-xlate.c.</summary>
internal sealed class PacketTracer(FlowTables tables, TraceOptions options)
{
    // Open vSwitch's limits on the depth of resubmits to the same or an earlier table, and on the total number of lookups.
    private const int MaxDepth = 64;
    private const int MaxSteps = 4096;

    private readonly List<TraceStep> _steps = [];
    private readonly List<TraceOutput> _outputs = [];
    private readonly Queue<(byte Table, Packet Packet)> _recirculated = new();
    private readonly ConnectionTracker _tracker = new(options.Connections);
    private TraceVerdict? _finalVerdict;
    private TraceVerdict? _lastDrop;
    private List<string> _notes = [];

    internal PacketTrace Run(Packet packet)
    {
        _recirculated.Enqueue((0, packet));
        while (_finalVerdict is null && _recirculated.TryDequeue(out var next)) LookUp(next.Table, next.Packet, packet[OxmField.InPort], 0);
        return new PacketTrace([.. _steps], _finalVerdict ?? (_outputs.Count > 0 ? new TraceVerdict.Sent([.. _outputs]) : _lastDrop!));
    }

    /// <summary>
    /// Looks up a packet as if it came from <paramref name="inPort"/>, executes the flow's actions, and returns the resulting packet.
    /// </summary>
    private Packet LookUp(byte table, Packet packet, UInt128 inPort, int depth)
    {
        var stepIndex = _steps.Count;
        var flow = tables.Find(table, packet.With(OxmField.InPort, inPort));
        _steps.Add(new TraceStep(table, flow, packet, packet, []));
        if (flow is null) return Drop(DropReason.NoMatch, table, null, packet);
        if (flow.Match.Opaque.Length > 0) return StopAsUnknown($"oxm(0x{flow.Match.Opaque})", flow, packet);
        if (depth > MaxDepth || stepIndex >= MaxSteps)
        {
            _finalVerdict = new TraceVerdict.Dropped(DropReason.Endless, table, flow);
            return packet;
        }

        var (outerNotes, before) = (_notes, (_outputs.Count, _recirculated.Count, _lastDrop));
        _notes = [];
        var after = Execute(flow.Actions, flow, packet, depth, out var goTo);
        _steps[stepIndex] = _steps[stepIndex] with { After = after, Notes = [.. _notes] };
        _notes = outerNotes;
        if (_finalVerdict is not null) return after;
        if (goTo is { } next) return LookUp(next, after, after[OxmField.InPort], depth);
        if (flow.Actions.Count == 0) Drop(DropReason.ByFlow, table, flow, after);
        else if (before == (_outputs.Count, _recirculated.Count, _lastDrop)) Drop(DropReason.NoOutput, table, flow, after);
        return after;
    }

    private Packet Execute(ActionList actions, Flow flow, Packet packet, int depth, out byte? goTo)
    {
        goTo = null;
        foreach (var action in actions)
        {
            if (_finalVerdict is not null) return packet;
            switch (action)
            {
                case GotoTableAction next:
                    goTo = next.Table;
                    return packet;
                case DecTtlAction when HasTtl(packet) && packet[OxmField.NwTtl] <= 1:
                    return Drop(DropReason.TtlExpired, flow.Table, flow, packet);
                case OutputAction output:
                    Send(output.Port, flow, packet);
                    break;
                case ControllerAction controller:
                    _notes.Add($"a copy goes to controller {controller.Id}");
                    break;
                case OutputFieldAction output:
                    var number = packet[output.Source];
                    if (number <= ushort.MaxValue) Send(OfPort.FromUInt16((ushort)number), flow, packet);
                    else Drop(DropReason.NoSuchPort, flow.Table, flow, packet, $"{output.Source} is {number}, which is not a port");
                    break;
                case ResubmitAction { WithConnectionTuple: false } resubmit:
                    var table = resubmit.Table == 255 ? flow.Table : resubmit.Table;
                    var inPort = resubmit.Port == OfPort.InPort ? packet[OxmField.InPort] : resubmit.Port.Value;
                    packet = LookUp(table, packet, inPort, table > flow.Table ? depth : depth + 1);
                    break;
                case GroupAction group when options.Groups.TryGetValue(group.Id, out var description):
                    SendToGroup(description, flow, packet, depth);
                    break;
                case CtAction ct when _tracker.Track(ct, packet) is { } tracked:
                    if (ct.Table is { } resumed)
                    {
                        _recirculated.Enqueue((resumed, tracked));
                        var state = OxmField.CtState.TextOf(tracked[OxmField.CtState]);
                        _notes.Add($"connection {state}, zone {tracked[OxmField.CtZone]}; continues in table {resumed}");
                    }

                    packet = ConnectionTracker.ClearState(packet);
                    break;
                default:
                    if (FieldWriter.Apply(action, packet) is not { } written) return StopAsUnknown(action.ToString(), flow, packet);
                    packet = written;
                    break;
            }
        }

        return packet;
    }

    private void Send(OfPort port, Flow flow, Packet packet)
    {
        var inPort = new OfPort((uint)packet[OxmField.InPort]);
        if (port == OfPort.Normal || port == OfPort.Table) StopAsUnknown(new OutputAction(port).ToString(), flow, packet);
        else if (port == inPort) Drop(DropReason.SamePort, flow.Table, flow, packet, $"port {port} skipped: it is the ingress port");
        else if (port == OfPort.InPort) SendOut(inPort, flow, packet);
        else SendOut(port, flow, packet);
    }

    private void SendOut(OfPort port, Flow flow, Packet packet)
    {
        var isReserved = port == OfPort.Flood || port == OfPort.All || port == OfPort.Controller;
        if (isReserved || options.Ports?.Contains(port) != false) _outputs.Add(new TraceOutput(port, packet.OnTheWire(), flow));
        else Drop(DropReason.NoSuchPort, flow.Table, flow, packet, $"port {port} does not exist");
    }

    /// <summary>
    /// Each bucket gets a copy of the packet. The switch chooses the bucket of a select group; the tracer takes the first that may be live.
    /// </summary>
    private void SendToGroup(GroupDescription group, Flow flow, Packet packet, int depth)
    {
        var live = group.Buckets.Where(bucket => bucket.WatchPort is not { } port || options.Ports?.Contains(port) != false).ToArray();
        var selected = group.Type == GroupType.All ? live : live[..Math.Min(1, live.Length)];
        if (selected.Length == 0) Drop(DropReason.NoOutput, flow.Table, flow, packet, $"group {group.Id} has no live bucket");
        foreach (var bucket in selected)
        {
            _notes.Add($"group {group.Id}: bucket {bucket.Id} of {group.Buckets.Length}");
            Execute(bucket.Actions, flow, packet, depth, out _);
        }
    }

    private Packet Drop(DropReason reason, byte table, Flow? flow, Packet packet, string? note = null)
    {
        _lastDrop = new TraceVerdict.Dropped(reason, table, flow);
        if (note is not null) _notes.Add(note);
        return packet;
    }

    private Packet StopAsUnknown(string unsupported, Flow flow, Packet packet)
    {
        _finalVerdict = new TraceVerdict.Unknown(unsupported, flow);
        return packet;
    }

    private static bool HasTtl(Packet packet) => packet[OxmField.EthType] == 0x0800 || packet[OxmField.EthType] == 0x86dd;
}
