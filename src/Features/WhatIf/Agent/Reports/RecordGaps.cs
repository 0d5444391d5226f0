using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>The gaps in the records of a period.</summary>
internal sealed class RecordGaps(Scenario scenario, ClusterRecords records, DateTimeOffset since, DateTimeOffset now)
{
    /// <summary>A pod's object is older than its first record. Retention deletes records by the hour.</summary>
    private static readonly TimeSpan s_startTolerance = TimeSpan.FromMinutes(10), s_retentionTolerance = TimeSpan.FromHours(2);

    /// <summary>When each node got the oldest of its pods that policies may select.</summary>
    private readonly Dictionary<string, DateTimeOffset> _firstPods = scenario.LivePods.Where(pod => pod is { Node: not null, Info.IsHostNetwork: false })
        .GroupBy(pod => pod.Node!).ToDictionary(node => node.Key, node => node.Min(pod => pod.Since));

    /// <summary>The time since which all nodes with pods have records.</summary>
    public DateTimeOffset Since => records.Nodes.Any(node => node.Fault is null)
        ? records.Nodes.Where(BeginsLate).Select(node => node.Since).Append(records.Nodes.Min(node => node.Since)).Max() : now;

    /// <summary>The nodes with pods whose agents don't answer or don't record.</summary>
    public ImmutableArray<MissingRecords> Silent =>
    [
        .. records.Nodes.Where(node => node.Fault is not null && (_firstPods.ContainsKey(node.Node.Value) || !node.Pods.IsEmpty))
            .Select(node => new MissingRecords(node.Node, node.Fault!)),
        .. _firstPods.Keys.Select(name => new NodeName(name)).Except(records.Nodes.Select(node => node.Node)).Except(records.Departed).Order()
            .Select(node => new MissingRecords(node, "it has pods, but no agent has joined the cluster there")),
    ];

    /// <summary>The gaps in the records that the nodes have supplied.</summary>
    public ImmutableArray<MissingRecords> Incomplete =>
    [
        .. records.Nodes.Where(BeginsLate).Select(node => new MissingRecords(node.Node, $"it has older pods, but records only since {Format(node.Since)}")),
        .. from node in records.Nodes
           from loss in node.Losses
           where loss.MayHideConnections
           select new MissingRecords(node.Node, $"it {loss.Description[(loss.Node.Value.Length + 1)..]}, last at {Format(loss.Last)}",
               GapSeconds: loss.Kind == TrafficLossKind.Gap ? loss.Count : null),
    ];

    /// <summary>Everything that could hide a break.</summary>
    public ImmutableArray<MissingRecords> All => !MayBreak ? [] :
    [
        .. Silent, .. Incomplete,
        .. records.Nodes.Where(node => node.Omitted > 0)
            .Select(node => new MissingRecords(node.Node, $"{node.Omitted} older connections are left out: choose a later --since")),
        .. records.Departed.Select(node => new MissingRecords(node, "it has left the cluster, and no history server has its records")),
    ];

    /// <inheritdoc cref="ChangeRisk.MayBreak"/>
    public bool MayBreak => ChangeRisk.MayBreak(scenario);

    private static string Format(DateTimeOffset time) => Rfc3339TimeConverter.Text(time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond)));

    private bool BeginsLate(NodeRequests node) => node.Fault is null && _firstPods.TryGetValue(node.Node.Value, out var firstPod)
        && node.Since - firstPod > s_startTolerance && node.Since - since > (now - since > TimeSpan.FromDays(1) ? s_retentionTolerance : s_startTolerance);
}
