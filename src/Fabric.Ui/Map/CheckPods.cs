using Fabric.CommandLine.Checks;
using Fabric.FlowRecords;
using Fabric.Ui.State;

namespace Fabric.Ui.Map;

/// <summary>The temporary pods of <c>fabric check</c>. The maps hide them unless a URL parameter shows them.</summary>
internal static class CheckPods
{
    public const string Parameter = "check", Shown = "shown";

    public static bool AreShown(ViewState state) => state[Parameter] == Shown;

    public static bool IsCheckTraffic(TrafficRecord record) =>
        CheckObjects.IsTestPod($"{record.Flow.Source}") || CheckObjects.IsTestPod($"{record.Flow.Target}");

    /// <returns>The same object if it has none.</returns>
    public static ClusterMap RemoveFrom(ClusterMap map) =>
        !map.Pods.Any(pod => CheckObjects.IsTestPod(pod.Name)) && map.Connections?.Any(IsCheckTraffic) != true ? map : map with
        {
            Nodes = [.. map.Nodes.Select(node => node with { Pods = node.Pods.RemoveAll(pod => CheckObjects.IsTestPod(pod.Name)) })],
            Connections = map.Connections?.RemoveAll(IsCheckTraffic),
        };

    private static bool IsCheckTraffic(MapConnection connection) => CheckObjects.IsTestPod(connection.Source) || CheckObjects.IsTestPod(connection.Target);
}
