using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Simulates a packet and its reply across the bridges of several nodes.</summary>
/// <remarks>
/// The conntrack mark that the packet commits on each node is kept, so that the reply takes its real path. Tunnels are assumed to deliver, because no journal
/// records the underlay.
/// </remarks>
public sealed class ExchangeSimulator(IPacketTracer tracer)
{
    // Without service chaining, the longest path is pod, peer node, host. More hops than a long service chain needs indicate a loop.
    private const int MaxHops = 32;

    /// <summary>Only this many endpoints of a Service are traced, as a sample.</summary>
    private const int MaxEndpoints = 20;

    /// <summary>
    /// Traces the packet to its target. For a Service, returns the exchange with the first endpoint that fails, or with the first endpoint if all reply.
    /// </summary>
    public async ValueTask<Exchange> SimulateAsync(
        ImmutableArray<PastNode> nodes, PacketQuery query, CancellationToken cancellationToken)
    {
        var destination = ITraceStep.All.Aggregate(Destination.Untranslated, (found, step) => step.Resolve(found, nodes, query));
        if (destination.Fault is { } fault)
            return new Exchange(fault, null, null, false, false) { Destination = destination };
        if (destination.Endpoints is null)
            return await SimulateEndpointAsync(nodes, query, cancellationToken);
        var results = ImmutableArray.CreateBuilder<Exchange>();
        foreach (var endpoint in destination.Endpoints.Take(MaxEndpoints))
        {
            results.Add(await SimulateEndpointAsync(nodes, endpoint, cancellationToken));
            if (!results[^1].IsAnswered)
                break;
        }
        return (results[^1].IsAnswered ? results[0] : results[^1]) with { Destination = destination, EndpointExchanges = results.ToImmutable() };
    }

    private async ValueTask<Exchange> SimulateEndpointAsync(
        ImmutableArray<PastNode> nodes, PacketQuery query, CancellationToken cancellationToken)
    {
        if (PacketLocator.Find(nodes, query, out var reason) is not var (from, source, target, attachment))
            return new Exchange(reason, null, null, false, false);
        var ends = new TracedEndpoints(Headers.ConnectionOf(query, source, target), from.Attachment, attachment);
        var marks = new Dictionary<NodeName, uint>();
        var packet = Headers.Of(query, from, source, target);
        if (from.Vtep is { } vtep)
            packet = ArrivingPacket(packet, PeerPath.Tunnel, from.Node.Bridge!.Vni, vtep, from.Node, sender: null);
        var state = query.IsEstablished ? CtStates.Est : CtStates.New;
        var requestPath = await TracePathAsync(nodes, from.Node, from.DisplayName, packet, state, marks, ends, cancellationToken);
        if (!Reaches(requestPath, attachment))
            return new Exchange(null, requestPath, null, false, false) { Ends = ends };
        var replyPath = await TraceReplyAsync(nodes, requestPath, marks, ends, cancellationToken);
        return new Exchange(null, requestPath, replyPath, HasArrived: true, IsAnswered: Reaches(replyPath, from.Attachment)) { Ends = ends };
    }

    /// <param name="attachment">Null if the destination is not a known pod. It then counts as reached through the host or a known peer.</param>
    private static bool Reaches(PacketPath path, AttachmentId? attachment) => attachment is null
        ? path.Outcome is PacketOutcome.ToHost or PacketOutcome.SentToPeer { Peer: not null }
        : path.Outcome is PacketOutcome.Delivered delivered && delivered.Attachment == attachment;

    private async ValueTask<PacketPath> TraceReplyAsync(
        ImmutableArray<PastNode> nodes, PacketPath requestPath, Dictionary<NodeName, uint> marks, TracedEndpoints ends, CancellationToken cancellationToken)
    {
        var last = requestPath.Hops[^1];
        var output = ((TraceVerdict.Sent)last.Trace.Verdict).Outputs[0];
        var packet = Headers.Reply(output.Packet, output.Port.Value);
        if (requestPath.Outcome is PacketOutcome.Delivered delivered)
        {
            var next = NextHops.MacOf(delivered.Node, delivered.Node.State.Ports[delivered.Attachment], Headers.TargetOf(packet));
            if (next != VirtualMac.Value)
                packet = packet.With(OxmField.EthDst, next.Bits);
        }
        if (requestPath.Outcome is PacketOutcome.SentToPeer toPeer)
            packet = ArrivingPacket(packet, toPeer.Path, VniOf(output.Packet, last.Node), toPeer.Vtep, last.Node, sender: null);
        packet = ITraceStep.All.Aggregate(packet, (reply, step) => step.AdjustReply(requestPath.Outcome, output.Packet, reply));
        return await TracePathAsync(nodes, last.Node, last.OutPort!, packet, CtStates.Est | CtStates.Rpl, marks, ends, cancellationToken);
    }

    private async ValueTask<PacketPath> TracePathAsync(ImmutableArray<PastNode> nodes, PastNode node, string from, Packet packet, CtStates state,
        Dictionary<NodeName, uint> marks, TracedEndpoints ends, CancellationToken cancellationToken)
    {
        var hops = ImmutableArray.CreateBuilder<Hop>();
        while (true)
        {
            var connection = new ConnectionState(state, state == CtStates.New ? 0 : marks.GetValueOrDefault(node.Name));
            var traced = await tracer.TraceAsync(node, packet, connection, cancellationToken);
            var trace = IgnoreControllerCopy(ITraceStep.All.Aggregate(traced, (current, step) => step.AdjustTrace(current)));
            if (state == CtStates.New && DropIfConntrackFull(node, trace) is var (truncated, dropped))
            {
                hops.Add(new Hop(node, from, truncated, null));
                return new PacketPath(hops.ToImmutable(), dropped);
            }
            marks[node.Name] = MarkAfter(trace, marks.GetValueOrDefault(node.Name));
            var explained = trace.Verdict is TraceVerdict.Sent { Outputs: [var first, ..] } ? first.Packet : packet;
            var outcome = ITraceStep.All.Aggregate(OutcomeOf(node, trace), (current, step) => step.Explain(current, explained, ends));
            hops.Add(new Hop(node, from, trace, DescribeOutput(outcome)));
            if (outcome is PacketOutcome.Delivered transit && hops.Count < MaxHops
                && ((TraceVerdict.Sent)trace.Verdict).Outputs[0].Packet is var received
                && NextHops.EgressPort(node, transit.Attachment, Headers.TargetOf(received)) is { } egressPort)
            {
                (from, packet) = (transit.DisplayName, Headers.Forwarded(received, node, egressPort));
                continue;
            }
            if (outcome is not PacketOutcome.SentToPeer toPeer || nodes.FirstOrDefault(n => n.Bridge?.Vteps.Contains(toPeer.Vtep) == true) is not { } next)
                return new PacketPath(hops.ToImmutable(), outcome);
            if (hops.Count == MaxHops)
                return new PacketPath(hops.ToImmutable(), new PacketOutcome.Unknown(node, "the packet is in a forwarding loop between nodes"));
            var sent = ((TraceVerdict.Sent)trace.Verdict).Outputs[0].Packet;
            if (!toPeer.Path.IsTunneled && next.Bridge!.DirectMtuBytes is null)
                return new PacketPath(hops.ToImmutable(),
                    new PacketOutcome.Unknown(next, $"{node.Name} routes it directly, and this node accepts only tunnels"));
            packet = ArrivingPacket(sent, toPeer.Path, VniOf(sent, node), LocalVtep(node, toPeer.Vtep), next, node);
            (from, node) = ($"{toPeer.Path.Name} from {node.Name}", next);
        }
    }

    private static Packet ArrivingPacket(Packet packet, PeerPath path, Vni vni, IpAddress vtep, PastNode node, PastNode? sender) =>
        ITraceStep.All.Aggregate(
            path.IsTunneled ? Headers.FromTunnel(packet, node.Bridge!.TunnelOfPort.Value, vni, vtep, LocalVtep(node, vtep))
                : packet.With(OxmField.InPort, node.Bridge!.GatewayOfPort.Value),
            (current, step) => step.AdjustArrival(current, path, node, sender));

    /// <summary>
    /// Drops a connection's first packet at the first <c>ct</c> action if the conntrack table is full; null if it is not, or no flow uses conntrack.
    /// </summary>
    private static (PacketTrace Trace, PacketOutcome Outcome)? DropIfConntrackFull(PastNode node, PacketTrace trace)
    {
        var before = trace.Steps.TakeWhile(s => !UsesConntrack(s)).Count();
        if (node.Conntrack is not { IsFull: true, Fault: { } fault } || before == trace.Steps.Length)
            return null;
        var outcome = new TraceVerdict.Dropped(DropReason.ByFlow, trace.Steps[before].Table, trace.Steps[before].Flow);
        return (trace with { Steps = trace.Steps[..(before + 1)], Verdict = outcome }, new PacketOutcome.Dropped(node, outcome) { ConntrackFault = fault });

        static bool UsesConntrack(TraceStep step) => step.Flow?.Actions.Any(a => a is CtAction) == true;
    }

    /// <summary>Treats output only to the controller as a drop: a deny flow may send the agent a copy for logging.</summary>
    private static PacketTrace IgnoreControllerCopy(PacketTrace trace) =>
        trace.Verdict is TraceVerdict.Sent { Outputs: [var only] } && only.Port == Ovs.OpenFlow.OfPort.Controller
            ? trace with { Verdict = new TraceVerdict.Dropped(DropReason.ByFlow, only.Flow.Table, only.Flow) }
            : trace;

    private static PacketOutcome OutcomeOf(PastNode node, PacketTrace trace)
    {
        switch (trace.Verdict)
        {
            case TraceVerdict.Dropped dropped:
                return new PacketOutcome.Dropped(node, dropped);
            case TraceVerdict.Unknown unknown:
                return new PacketOutcome.Unknown(node, $"'{unknown.What}' can't be simulated");
        }
        var output = ((TraceVerdict.Sent)trace.Verdict).Outputs[0];
        if (output.Port.Value == node.Bridge?.GatewayOfPort.Value || output.Port == Ovs.OpenFlow.OfPort.Local)
            return new PacketOutcome.ToHost(node);
        if (output.Port.Value == node.Bridge?.TunnelOfPort.Value)
        {
            return Headers.VtepOf(output.Packet) is { } vtep
                ? new PacketOutcome.SentToPeer(node, PeerAt(node, vtep), vtep)
                : new PacketOutcome.Unknown(node, "it goes into the tunnel without a destination");
        }
        return node.AttachmentAt(output.Port.Value) is var (id, port)
            ? new PacketOutcome.Delivered(node, id, PacketLocator.DisplayNameOf(id, port))
            : new PacketOutcome.Unknown(node, $"output port {output.Port} is not in the journal");
    }

    private static string? DescribeOutput(PacketOutcome outcome) => outcome switch
    {
        PacketOutcome.Delivered delivered => delivered.DisplayName,
        PacketOutcome.ToHost => "the host",
        PacketOutcome.SentToPeer toPeer => $"{toPeer.Path.Name} to {toPeer.Peer?.Value ?? $"{toPeer.Vtep}"}",
        _ => null,
    };

    private static NodeName? PeerAt(PastNode node, IpAddress vtep) =>
        node.State.Tunnels.Values.Concat(node.State.NetworkTunnels.Values).FirstOrDefault(t => t.Vteps.Contains(vtep))?.Peer;

    private static IpAddress LocalVtep(PastNode node, IpAddress other) => node.Bridge!.Vteps.First(v => v.IsV6 == other.IsV6);

    /// <summary>The packet's VNI. A directly routed packet has no tunnel id, and belongs to the default network.</summary>
    private static Vni VniOf(Packet packet, PastNode node) => packet[OxmField.TunId] is var key && key != 0 ? new Vni((uint)key) : node.Bridge!.Vni;

    /// <summary>The conntrack mark after the flows that the packet matched.</summary>
    private static uint MarkAfter(PacketTrace trace, uint mark) => trace.Steps
        .SelectMany(step => step.Flow?.Actions ?? Enumerable.Empty<FlowAction>())
        .OfType<CtAction>().Where(ct => ct.Commit)
        .SelectMany(ct => ct.Actions).OfType<SetFieldAction>().Where(set => set.Field == OxmField.CtMark)
        .Aggregate(mark, (before, set) => before & ~(uint)set.Mask | (uint)set.Value);
}

/// <summary>The traces of a packet and its reply.</summary>
/// <param name="NotSentReason">Why the packet can't be sent at that moment. If set, both traces are null.</param>
/// <param name="Reply">Null if the packet did not arrive.</param>
public sealed record Exchange(string? NotSentReason, PacketPath? Packet, PacketPath? Reply, bool HasArrived, bool IsAnswered)
{
    /// <summary>Null if the source or target could not be resolved.</summary>
    public TracedEndpoints? Ends { get; init; }

    public Destination Destination { get; init; } = Destination.Untranslated;

    /// <summary>The exchanges with the destination's endpoints, up to the first one that does not answer.</summary>
    public ImmutableArray<Exchange> EndpointExchanges { get; init; } = [];

    /// <summary>The outcome in one sentence.</summary>
    public override string ToString() => this switch
    {
        { NotSentReason: { } reason } => reason,
        { HasArrived: false } => Packet!.Outcome.ToString()!,
        { IsAnswered: false } => $"{Packet!.Outcome}, but the answer is {Reply!.Outcome}",
        _ => $"{Packet!.Outcome}, and answered",
    };

    /// <summary>The outcome of the packet or reply that failed; null if both arrived, or nothing was traced.</summary>
    public PacketOutcome? Fault => this switch
    {
        { NotSentReason: not null } or { IsAnswered: true } => null,
        { HasArrived: true } => Reply!.Outcome,
        _ => Packet!.Outcome,
    };
}
