using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary><c>/v1/flows</c>: the flows on the bridge, sorted by table and descending priority.</summary>
/// <param name="Flows">The flows that Open vSwitch has confirmed, adjusted for detected drift: missing flows are omitted, and foreign ones included.</param>
/// <param name="Drift">Null if the last comparison found no difference.</param>
public sealed record FlowsResult(DateTimeOffset At, NodeName Node, string? Bridge, ImmutableArray<FlowEntry> Flows,
    DriftInfo? Drift = null, AsOfInfo? AsOf = null) : IPointInTimeResult;

/// <summary>One flow.</summary>
/// <param name="Cookie">Hexadecimal, as ovs-ofctl prints it: 0x1f.</param>
/// <param name="Match">In ovs-ofctl's syntax, without the priority, with timeouts and flags if there are any; empty matches everything.</param>
/// <param name="Actions">In ovs-ofctl's syntax, without <c>actions=</c>.</param>
/// <param name="Owner">The entity that the flow's cookie identifies; null for a flow that Fabric did not install.</param>
/// <param name="Cause">A human-readable description of the owner.</param>
/// <param name="ForeignSince">When the flow was found on the bridge, if Fabric had not put it there; else null.</param>
public sealed record FlowEntry(
    int Table, int Priority, string Cookie, string Match, string Actions, PersistenceId? Owner, string Cause,
    DateTimeOffset? ForeignSince = null);

/// <summary>The differences that were found on the bridge and not repaired (<c>--drift report</c>).</summary>
/// <param name="Foreign">The number of flows found that Fabric did not install; the result lists at most 20 of them.</param>
/// <param name="Missing">The number of Fabric's own flows found missing.</param>
/// <param name="MissingFlows">At most 20 of the missing flows, in ovs-ofctl's syntax.</param>
public sealed record DriftInfo(DateTimeOffset FoundAt, int Foreign, int Missing, ImmutableArray<string> MissingFlows);
