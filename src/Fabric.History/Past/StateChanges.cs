using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>What one event changed in a node's state, one sentence each.</summary>
public static class StateChanges
{
    public static IEnumerable<string> Of(RecordedEvent e, NodeState before, NodeState after) =>
    [
        .. ReferenceEquals(before.Ports, after.Ports) ? [] : OfPort(e.Envelope.Stream, before, after),
        .. ReferenceEquals(before.Pools, after.Pools) ? [] : OfPool(e.Envelope.Stream, before, after),
        .. OfBridge(before, after),
        .. Counted("flows", before.Flows.Programmed.Count, after.Flows.Programmed.Count),
        .. Counted("tunnels", before.Tunnels.Count + before.NetworkTunnels.Count, after.Tunnels.Count + after.NetworkTunnels.Count),
        .. Counted("virtual networks", before.Networks.Count, after.Networks.Count),
        .. InstalledFeatures.Of<IDiffSource>().SelectMany(feature => feature.Counts(before).Zip(feature.Counts(after)))
            .SelectMany(count => Counted(count.First.What, count.First.Count, count.Second.Count)),
        .. Changed("pod CIDRs", Text(before.PodCidrs), Text(after.PodCidrs)),
        .. Changed("drained", before.IsDrained, after.IsDrained),
        .. Changed("in the cluster", before.Removal is null, after.Removal is null),
        .. Changed("agent's incarnation", before.Agent?.Incarnation, after.Agent?.Incarnation),
    ];

    private static IEnumerable<string> OfPort(PersistenceId stream, NodeState before, NodeState after)
    {
        var attachment = AttachmentId.Parse(stream.Key);
        var was = before.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var now = after.Ports.GetValueOrDefault(attachment, PortState.Absent);
        var name = (now.Request ?? was.Request)?.Pod is { } pod ? $"{pod} {attachment.IfName}" : attachment.ToString();
        return
        [
            .. Changed($"{name}: stage", Word(was.Stage), Word(now.Stage)),
            .. Changed($"{name}: addresses", Text(was.Addresses), Text(now.Addresses)),
            .. Changed($"{name}: ofport", was.OfPort, now.OfPort),
        ];
    }

    private static IEnumerable<string> OfPool(PersistenceId pool, NodeState before, NodeState after)
    {
        var (was, now) = (before.Pools.GetValueOrDefault(pool), after.Pools.GetValueOrDefault(pool));
        return
        [
            .. Changed($"{pool}: block", was?.Cidr, now?.Cidr),
            .. Counted($"{pool}: addresses held", was?.Allocator.Held.Count ?? 0, now?.Allocator.Held.Count ?? 0),
        ];
    }

    private static IEnumerable<string> OfBridge(NodeState before, NodeState after) => ReferenceEquals(before.Bridge, after.Bridge) ? [] :
    [
        .. ReferenceEquals(before.Bridge.Configured, after.Bridge.Configured)
            ? []
            : (string[])[$"bridge {after.Bridge.Configured?.Bridge} configured"],
        .. Counted("ofports held", before.Bridge.Allocator.Held.Count, after.Bridge.Allocator.Held.Count),
    ];

    private static IEnumerable<string> Counted(string what, int was, int now) => was == now ? [] : [$"{what} {was} → {now}"];

    private static IEnumerable<string> Changed<T>(string what, T was, T now) =>
        EqualityComparer<T>.Default.Equals(was, now) ? [] : [$"{what} {Or(was)} → {Or(now)}"];

    private static string Or<T>(T value) => value?.ToString() is { Length: > 0 } text ? text : "none";

    private static string Text<T>(IEnumerable<T> values) => string.Join(", ", values);

    private static string Word(PortStage stage) => stage.ToString().ToLowerInvariant();
}
