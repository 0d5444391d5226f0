using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.Cluster.Kubernetes;

/// <summary>A new status for a Network object.</summary>
/// <param name="IsMinor">Whether only the number of nodes changes, which may happen often.</param>
internal sealed record NetworkStatusChange(NetworkStatus Status, bool IsMinor)
{
    private const string Ready = "Ready";

    /// <returns>Null if the object is up to date, or if its spec has changed and must be reconciled again first.</returns>
    public static NetworkStatusChange? Of(NetworkObject stored, NetworkReport report, DateTimeOffset now)
    {
        if (report.Generation != stored.Metadata.Generation)
            return null;
        var old = stored.Status ?? new NetworkStatus();
        var status = StatusOf(report, old.Conditions ?? [], now);
        return IsSame(status, old) ? null : new NetworkStatusChange(status, IsMinor: IsSame(status, old with { Nodes = status.Nodes }));
    }

    private static NetworkStatus StatusOf(NetworkReport report, ImmutableArray<ObjectCondition> conditions, DateTimeOffset now)
    {
        var status = report.IsReady ? "True" : "False";
        var old = conditions.FirstOrDefault(c => c.Type == Ready);
        var since = old?.Status == status && old.LastTransitionTime is { } then ? then : now;
        var ready = new ObjectCondition(Ready, status, report.Reason, report.Message, since);
        ImmutableArray<ObjectCondition> all = [.. conditions.Where(c => c.Type != Ready), ready];
        // If the network was not created, VNI, subnets and node count stay unset, so that kubectl shows nothing for them.
        return report.Vni is { } vni
            ? new NetworkStatus(report.Generation, vni.Value, [.. report.Subnets.Select(s => s.ToString())], report.Nodes, all)
            : new NetworkStatus(report.Generation, Conditions: all);
    }

    private static bool IsSame(NetworkStatus a, NetworkStatus b) =>
        (a.Subnets ?? []).SequenceEqual(b.Subnets ?? [])
        && (a.Conditions ?? []).SequenceEqual(b.Conditions ?? [])
        && a == b with { Subnets = a.Subnets, Conditions = a.Conditions };
}
