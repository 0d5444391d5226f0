using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>A node's state, flows and groups at a moment, as needed to trace packets.</summary>
public sealed record PastNode(NodeName Name, NodeState State, RecordedFlows Flows)
{
    private readonly Lazy<FlowTables> _tables = new(() => WithDrift(State, WithUnplanned(State, Flows.Tables)));
    private readonly Lazy<ImmutableArray<GroupDescription>> _groups = new(() => GroupsOf(State, Flows.Tables));

    /// <summary>The flows on the bridge: those that Fabric programmed, with the drift that was found.</summary>
    public FlowTables Tables => _tables.Value;

    /// <summary>The features' groups, each listed before the groups that refer to it.</summary>
    public ImmutableArray<GroupDescription> Groups => _groups.Value;

    /// <summary>The node's conntrack usage; null if unknown, as it is for past moments.</summary>
    public ConntrackLoad? Conntrack { get; init; }

    public BridgeEvent.BridgeConfigured? Bridge => State.Bridge.Configured;

    /// <summary>Reads a node's state and flows.</summary>
    /// <exception cref="HistoryException">The journal does not reach back that far, or no agent has started in it.</exception>
    public static async Task<PastNode> ReadAsync(NodeHistory history, Moment moment, FlowTexts texts, CancellationToken cancellationToken) =>
        await FromStateAsync(await FeatureStates.LoadAllAsync(history, await history.StateAtAsync(moment, cancellationToken), cancellationToken), texts,
            cancellationToken);

    /// <summary>Reads the flows of a state that is already loaded.</summary>
    /// <param name="past">A state to which <see cref="FeatureStates"/> has added what features store outside the node journal.</param>
    /// <exception cref="HistoryException">No agent had started by then.</exception>
    public static async Task<PastNode> FromStateAsync(PastState past, FlowTexts texts, CancellationToken cancellationToken)
    {
        var name = past.State.Agent?.Node
            ?? throw new HistoryException($"no agent had started at #{past.State.Ordering} of {texts.Path}");
        var flows = RecordedFlows.Empty;
        foreach (var (id, flow) in await texts.ReadAsync(past.State.Flows.Programmed, cancellationToken))
            flows = flows.Add(id, flow);
        return new PastNode(name, past.State, flows);
    }

    public PastNode With(NodeState state, RecordedFlows flows) => new(Name, state, flows) { Conntrack = Conntrack };

    /// <summary>The attached interface behind a port number, or null.</summary>
    public (AttachmentId Id, PortState Port)? AttachmentAt(uint ofPort)
    {
        foreach (var (id, port) in State.Ports)
        {
            if (port.IsDesired && port.OfPort?.Value == ofPort)
                return (id, port);
        }
        return null;
    }

    /// <remarks>
    /// Flows and groups may come from two journals that are briefly out of sync. A switch rejects a flow whose group is missing, so empty groups are added.
    /// </remarks>
    private static ImmutableArray<GroupDescription> GroupsOf(NodeState state, FlowTables tables)
    {
        ImmutableArray<GroupDescription> groups =
            [.. InstalledFeatures.Of<IGroupOwner>().SelectMany(feature => feature.GroupsOf(state)).Select(owned => owned.Group)];
        var referenced = tables.All.SelectMany(flow => flow.Actions).OfType<GroupAction>().Select(group => group.Id);
        return [.. groups, .. referenced.Except(groups.Select(group => group.Id)).Select(id => new GroupDescription(id, GroupType.Select, []))];
    }

    /// <summary>Adds the flows that features install without recording them in the journal, such as those for DNS answers.</summary>
    private static FlowTables WithUnplanned(NodeState state, FlowTables recorded) =>
        ITraceStep.All.SelectMany(step => step.UnplannedFlows(state, recorded)).Aggregate(recorded, (all, flow) => all.Add(flow));

    private static FlowTables WithDrift(NodeState state, FlowTables tables)
    {
        if (state.Drift is not { } drift)
            return tables;
        foreach (var flow in ParseValid(drift.Found.Missing))
            tables = tables.Remove(flow.Key);
        return ParseValid(drift.Found.Found).Aggregate(tables, (all, flow) => all.Add(flow));
    }

    // Another program's flow may use syntax that this library can't parse. Skip it, and do not guess what it does.
    private static IEnumerable<Flow> ParseValid(ImmutableArray<string> texts) =>
        texts.Select(text => Flow.TryParse(text, out var flow, out _) ? flow : null).OfType<Flow>();
}
