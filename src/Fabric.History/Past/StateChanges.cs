using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Describes how one event changed a node's state, with one line for each change.</summary>
public static class StateChanges
{
    public static IEnumerable<string> Describe(RecordedEvent e, NodeState before, NodeState after) =>
    [
        .. ReferenceEquals(before.Ports, after.Ports) ? [] : DescribePort(e.Envelope.Stream, before, after),
        .. ReferenceEquals(before.Pools, after.Pools) ? [] : DescribePool(e.Envelope.Stream, before, after),
        .. DescribeBridge(before, after),
        .. CountChanged("flows", before.Flows.Programmed.Count, after.Flows.Programmed.Count),
        .. CountChanged("tunnels", before.Tunnels.Count + before.NetworkTunnels.Count, after.Tunnels.Count + after.NetworkTunnels.Count),
        .. CountChanged("virtual networks", before.Networks.Count, after.Networks.Count),
        .. InstalledFeatures.Of<IDiffSource>().SelectMany(feature => feature.Counts(before).Zip(feature.Counts(after)))
            .SelectMany(count => CountChanged(count.First.Label, count.First.Count, count.Second.Count)),
        .. Changed("pod CIDRs", Text(before.PodCidrs), Text(after.PodCidrs)),
        .. Changed("drained", before.IsDrained, after.IsDrained),
        .. Changed("in the cluster", before.Removal is null, after.Removal is null),
        .. Changed("agent's incarnation", before.Agent?.Incarnation, after.Agent?.Incarnation),
    ];

    private static IEnumerable<string> DescribePort(PersistenceId stream, NodeState before, NodeState after)
    {
        var attachment = AttachmentId.Parse(stream.Key);
        var previous = before.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var current = after.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var name = (current.Request ?? previous.Request)?.Pod is { } pod ? $"{pod} {attachment.IfName}" : attachment.ToString();
        return
        [
            .. Changed($"{name}: stage", StageName(previous.Stage), StageName(current.Stage)),
            .. Changed($"{name}: addresses", Text(previous.Addresses), Text(current.Addresses)),
            .. Changed($"{name}: ofport", previous.OfPort, current.OfPort),
        ];
    }

    private static IEnumerable<string> DescribePool(PersistenceId pool, NodeState before, NodeState after)
    {
        var (previous, current) = (before.Pools.GetValueOrDefault(pool), after.Pools.GetValueOrDefault(pool));
        return
        [
            .. Changed($"{pool}: block", BlocksOf(previous), BlocksOf(current)),
            .. CountChanged($"{pool}: addresses held", previous?.Allocator.Allocations.Count ?? 0, current?.Allocator.Allocations.Count ?? 0),
        ];

        static string? BlocksOf(AddressPool.State? state) => state is { Blocks.IsEmpty: false } ? state.ListBlocks() : null;
    }

    private static IEnumerable<string> DescribeBridge(NodeState before, NodeState after) => ReferenceEquals(before.Bridge, after.Bridge) ? [] :
    [
        .. ReferenceEquals(before.Bridge.Configured, after.Bridge.Configured)
            ? []
            : (string[])[$"bridge {after.Bridge.Configured?.Bridge} configured"],
        .. CountChanged("ofports held", before.Bridge.Allocator.Allocations.Count, after.Bridge.Allocator.Allocations.Count),
    ];

    private static IEnumerable<string> CountChanged(string label, int previous, int current) => previous == current ? [] : [$"{label} {previous} → {current}"];

    private static IEnumerable<string> Changed<T>(string label, T previous, T current) =>
        EqualityComparer<T>.Default.Equals(previous, current) ? [] : [$"{label} {OrNone(previous)} → {OrNone(current)}"];

    private static string OrNone<T>(T value) => value?.ToString() is { Length: > 0 } text ? text : "none";

    private static string Text<T>(IEnumerable<T> values) => string.Join(", ", values);

    private static string StageName(PortStage stage) => stage.ToString().ToLowerInvariant();
}
