using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Builds the output of <c>fabric trace</c>: the matching flow in each table, and the cause of the flow that dropped the packet.</summary>
public sealed class TraceReport(IReadOnlyDictionary<NodeName, NodeHistory> histories)
{
    private readonly Dictionary<(NodeName Node, ulong Cookie), string> _owners = [];

    public async Task<TraceResult> BuildAsync(
        PacketQuery query, Exchange exchange, ImmutableArray<TracedNode> nodes, string tracerName, CancellationToken cancellationToken)
    {
        var result = new TraceResult(query.ToString(), tracerName, nodes, exchange.HasArrived, exchange.IsAnswered, exchange.ToString(),
            await DescribePathAsync(exchange.Packet, exchange.Ends, cancellationToken),
            await DescribePathAsync(exchange.Reply, exchange.Ends, cancellationToken),
            await FindCauseAsync(exchange, cancellationToken))
        {
            Notes = await ITraceStep.CollectNotesAsync(exchange, histories, nodes.Select(n => n.Time).DefaultIfEmpty().Max(), cancellationToken),
            Warnings = [.. (exchange.Packet?.Hops ?? []).Select(hop => hop.Node).DistinctBy(n => n.Name)
                .Where(n => n.Conntrack is { IsFull: false, Fault: not null }).Select(n => $"{n.Name}: {n.Conntrack!.Fault}")],
        };
        return ITraceStep.All.Aggregate(result, (current, step) => step.AddTo(current, exchange));
    }

    /// <summary>The cause chain of the flow that dropped the packet or its reply; null if no recorded flow did.</summary>
    public async Task<CauseChain?> FindCauseAsync(Exchange exchange, CancellationToken cancellationToken)
    {
        foreach (var step in ITraceStep.All)
        {
            if (await step.FindCauseAsync(exchange, histories, cancellationToken) is { } cause)
                return cause;
        }
        if (exchange.Fault is not PacketOutcome.Dropped { Verdict.Flow: { } flow, ConntrackFault: null } dropped)
            return null;
        var history = histories[dropped.Node.Name];
        return dropped.Node.State.Drift is { } drift && drift.Found.Found.Any(f => Flow.TryParse(f, out var found, out _) && found.Key == flow.Key)
            ? await FindDriftEventAsync(history, dropped.Node, cancellationToken)
            : (await new CauseFinder(history).ExplainFlowAsync(flow.ToString(), flow.Cookie, dropped.Node.State, cancellationToken)).Chain;
    }

    /// <summary>Returns the event that detected a foreign flow. The journal can't know who added the flow.</summary>
    private static async Task<CauseChain?> FindDriftEventAsync(NodeHistory history, PastNode node, CancellationToken cancellationToken)
    {
        await foreach (var e in history.ReadBackwardAsync(FlowRecorder.Id(node.Bridge!.Bridge), node.State.Ordering, cancellationToken))
        {
            if (e.Event is FlowEvent.DriftFound)
                return CauseChain.Empty.Prepend(e);
        }
        return null;
    }

    private async Task<TracedPath?> DescribePathAsync(PacketPath? path, TracedEndpoints? ends, CancellationToken cancellationToken)
    {
        if (path is null)
            return null;
        var hops = ImmutableArray.CreateBuilder<TracedHop>();
        foreach (var hop in path.Hops)
        {
            var steps = ImmutableArray.CreateBuilder<TracedStep>();
            foreach (var step in hop.Trace.Steps)
                steps.Add(await DescribeStepAsync(hop.Node, step, ends, cancellationToken));
            hops.Add(new TracedHop(hop.Node.Name, hop.InPort, steps.ToImmutable(), hop.OutPort));
        }
        return new TracedPath(hops.ToImmutable(), path.Outcome.ToString()!);
    }

    private async Task<TracedStep> DescribeStepAsync(PastNode node, TraceStep step, TracedEndpoints? ends, CancellationToken cancellationToken) => new(
        step.Table, TableNames.Of(step.Table), step.Flow?.ToString(),
        step.Flow is not { } flow ? null
            : ITraceStep.All.Select(feature => feature.Describe(flow, node, ends)).OfType<string>().FirstOrDefault()
                ?? await OwnerNameAsync(node, flow.Cookie, cancellationToken),
        [.. step.Changes.Select(c => c.ToString()), .. step.Notes]);

    private async Task<string> OwnerNameAsync(PastNode node, ulong cookie, CancellationToken cancellationToken)
    {
        if (!_owners.TryGetValue((node.Name, cookie), out var ownerName))
        {
            var owner = await new CauseFinder(histories[node.Name]).OwnerOfAsync(cookie, cancellationToken);
            ownerName = owner is null ? "not Fabric's" : FlowOwners.DisplayName(node.State, owner);
            _owners[(node.Name, cookie)] = ownerName;
        }
        return ownerName;
    }
}

/// <summary>The output of <c>fabric trace</c>.</summary>
/// <param name="Query">A description of the traced packet.</param>
/// <param name="Evaluator">The tracer that evaluated the flows.</param>
/// <param name="Verdict">The outcome in one sentence.</param>
/// <param name="Packet">Null if no packet could be traced; <paramref name="Verdict"/> gives the reason.</param>
/// <param name="Reply">Null if the packet did not arrive.</param>
/// <param name="Cause">The cause chain of the flow that dropped the packet or its reply; null if no recorded flow did.</param>
public sealed record TraceResult([property: JsonPropertyName("question")] string Query, [property: JsonPropertyName("judge")] string Evaluator,
    ImmutableArray<TracedNode> Nodes, bool HasArrived, bool IsAnswered,
    string Verdict, TracedPath? Packet, [property: JsonPropertyName("answer")] TracedPath? Reply, CauseChain? Cause) : ExtensibleResult
{
    /// <summary>Describes the target Service; the traced packet goes to one of its endpoints. Null if the flows selected none.</summary>
    public string? Service { get; init; }

    /// <summary>Which node announces the target, and why; null unless an external client connects to a virtual IP.</summary>
    public string? Address { get; init; }

    /// <summary>Notes from features on the verdict, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>Conditions that may soon drop such packets, such as a nearly full conntrack table.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>Whether the trace ends before the packet's real destination, so that an answer proves nothing. <see cref="Warnings"/> says why.</summary>
    [JsonIgnore]
    public bool IsIncomplete { get; init; }
}

/// <summary>A traced node, and the journal position from which its flows were read.</summary>
public sealed record TracedNode(NodeName Node, long Ordering, DateTimeOffset Time, HistoryGap? Gap);

/// <summary>The path of the packet or of its reply.</summary>
/// <param name="Outcome">A description of the outcome.</param>
public sealed record TracedPath(ImmutableArray<TracedHop> Hops, [property: JsonPropertyName("end")] string Outcome);

/// <summary>The path through one node's bridge.</summary>
/// <param name="Out">The output port; null if the packet did not leave the bridge.</param>
public sealed record TracedHop(NodeName Node, string In, ImmutableArray<TracedStep> Steps, string? Out);

/// <summary>One table lookup.</summary>
/// <param name="Flow">As ovs-ofctl prints it; null if none matched.</param>
/// <param name="Cause">The display name of the flow's owner.</param>
/// <param name="Changes">The flow's changes to the packet, and the conntrack results.</param>
public sealed record TracedStep(int Table, string Name, string? Flow, string? Cause, ImmutableArray<string> Changes);
