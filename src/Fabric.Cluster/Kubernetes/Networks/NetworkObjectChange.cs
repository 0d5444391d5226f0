using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.Cluster.Kubernetes;

/// <summary>The next write that brings a Network object to its <see cref="NetworkResult"/>: either its finalizers or its status.</summary>
internal abstract record NetworkObjectChange
{
    private const string Ready = "Ready";

    private NetworkObjectChange()
    {
    }

    /// <summary>Changes the finalizers, if the object is still at the version that was read.</summary>
    public sealed record Finalizers(ApiPatch Patch) : NetworkObjectChange;

    /// <param name="IsMinor">Whether only the number of nodes changes, which may happen often.</param>
    public sealed record Status(NetworkObject Object, bool IsMinor) : NetworkObjectChange;

    /// <returns>Null if the object is up to date, or if its spec has changed and must be reconciled again first.</returns>
    public static NetworkObjectChange? Of(NetworkObject stored, NetworkResult result, DateTimeOffset now)
    {
        ImmutableArray<string> finalizers = stored.Metadata.Finalizers ?? [];
        if (finalizers.Contains(NetworkObject.Finalizer) != result.NeedsFinalizer)
        {
            // An object that is being deleted can't get a new finalizer.
            if (result.NeedsFinalizer && stored.Metadata.DeletionTimestamp is not null)
                return null;
            var updated = result.NeedsFinalizer ? finalizers.Add(NetworkObject.Finalizer) : finalizers.Remove(NetworkObject.Finalizer);
            return new Finalizers(PatchOf(stored, updated));
        }
        if (result.Report is not { } report || report.Generation != stored.Metadata.Generation)
            return null;
        var old = stored.Status ?? new NetworkStatus();
        var status = StatusOf(report, old.Conditions ?? [], now);
        return IsSame(status, old)
            ? null
            : new Status(stored with { Status = status }, IsMinor: IsSame(status, old with { Nodes = status.Nodes }));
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

    private static ApiPatch.Merge PatchOf(NetworkObject stored, ImmutableArray<string> finalizers) =>
        ApiPatch.Merge.Of(new ObjectMeta(ResourceVersion: stored.Metadata.ResourceVersion, Finalizers: finalizers));
}
