using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Ui.Map;

/// <summary>A pod on the map.</summary>
/// <param name="Name"><c>namespace/name</c>, or the id of a container without a pod.</param>
/// <param name="Stage">The stage as in <c>fabric ports</c>. Only a <c>ready</c> port forwards traffic.</param>
public sealed record MapPod(string Name, NodeName Node, string Stage, ImmutableArray<IpAddress> Addresses)
{
    public const string Ready = "ready";

    /// <summary>Empty for a container without a pod.</summary>
    public string Namespace => Name.IndexOf('/') is > 0 and var slash ? Name[..slash] : "";

    public bool IsReady => Stage == Ready;

    /// <summary>The pods of a node, each once, however many interfaces it has.</summary>
    public static IEnumerable<MapPod> Of(NodeName node, NodeState state) => state.Ports
        .GroupBy(port => port.Value.Request?.Pod?.ToString() ?? port.Key.Container.Value[..Math.Min(12, port.Key.Container.Value.Length)], port => port.Value)
        .OrderBy(pod => pod.Key, StringComparer.Ordinal)
        .Select(pod => new MapPod(pod.Key, node, pod.FirstOrDefault(p => p.Stage != PortStage.Ready) is { } unready ? EnumNames.Of(unready.Stage) : Ready,
            [.. pod.SelectMany(p => p.Addresses).Select(a => a.Address)]));
}
