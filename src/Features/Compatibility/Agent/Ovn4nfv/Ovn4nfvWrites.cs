using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Reports a network's state on its ovn4nfv object: in <c>status.state</c>, which users read, and in Events with the reason.</summary>
/// <remarks>Each write patches only the changed fields, so the object's other fields are preserved.</remarks>
/// <param name="node">The node that the Events name as their source.</param>
internal sealed class Ovn4nfvWrites(Ovn4nfvKind kind, NodeName node, TimeProvider time)
{
    /// <summary>The annotation that identifies the object's network. The status of these kinds has no field for it.</summary>
    public const string VniKey = "fabric.cni.dev/vni";

    /// <summary>The next writes that make an object show its result.</summary>
    public IEnumerable<ObjectWrite> For(Ovn4nfvObject stored, NetworkResult result)
    {
        var isDeleted = stored.Metadata.DeletionTimestamp is not null;
        var report = result.Report?.Generation == (stored.Metadata.Generation ?? 0) ? result.Report : null;
        if (MetadataFor(stored, result, isDeleted) is { } metadata)
            yield return ObjectWrite.Metadata(kind.Resource, stored, metadata);
        else if (report is not null && StateOf(report, isDeleted) is { } state && state != stored.Status?.State)
            yield return ObjectWrite.Status(kind.Resource, stored, state, () => new JsonObject { ["state"] = state });
        if (report is not null && WarningOf(report, stored) is var (reason, message) && !(isDeleted && !result.NeedsFinalizer))
            yield return Warning(stored, reason, message);
    }

    public ObjectWrite Warning(Ovn4nfvObject stored, string reason, string message) => ObjectWrite.Warning(node,
        new InvolvedObject(kind.Resource.ApiVersion, kind.Resource.Kind, stored.Metadata.Name!, stored.Metadata.Namespace, stored.Metadata.Uid),
        reason, message, time);

    /// <returns>Null if the annotation and the finalizers are up to date.</returns>
    private ObjectMeta? MetadataFor(Ovn4nfvObject stored, NetworkResult result, bool isDeleted)
    {
        ImmutableArray<string> finalizers = stored.Metadata.Finalizers ?? [];
        var vni = result.Report?.Vni is { } assigned ? assigned.Value.ToString(CultureInfo.InvariantCulture) : null;
        var isAnnotated = vni is null || stored.Metadata.Annotations?.GetValueOrDefault(VniKey) == vni;
        var hasFinalizer = finalizers.Contains(kind.Finalizer);
        // An object that is being deleted can't get a new finalizer.
        var keepsFinalizers = hasFinalizer == result.NeedsFinalizer || isDeleted && result.NeedsFinalizer;
        return isAnnotated && keepsFinalizers ? null : new ObjectMeta(
            Annotations: isAnnotated ? null : ImmutableSortedDictionary<string, string>.Empty.Add(VniKey, vni!),
            Finalizers: keepsFinalizers ? null : hasFinalizer ? finalizers.Remove(kind.Finalizer) : finalizers.Add(kind.Finalizer));
    }

    /// <summary>The value of <c>status.state</c>.</summary>
    /// <returns>Null while the network is pending or being deleted.</returns>
    private static string? StateOf(NetworkReport report, bool isDeleted) => report switch
    {
        { IsReady: true } => "Created",
        { Reason: "Pending" or "Deleting" } => null,
        _ => isDeleted ? "DeleteInternalError" : "CreateInternalError",
    };

    private (string Reason, string Message)? WarningOf(NetworkReport report, Ovn4nfvObject stored) => report switch
    {
        { Reason: "NotRouted" } => (report.Reason, report.Message),
        { IsReady: true } => kind.Caveat is { } caveat && string.IsNullOrEmpty(stored.Spec?.ProviderNetType) ? ("ProviderInterfaceNotJoined", caveat) : null,
        { Reason: "Pending" or "Deleting" } => null,
        _ => (report.Reason, report.Message),
    };
}
