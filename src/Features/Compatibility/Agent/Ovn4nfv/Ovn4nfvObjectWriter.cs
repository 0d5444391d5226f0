using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Reports a network's state on its ovn4nfv object: in <c>status.state</c>, which users read, and in Events with the reason.</summary>
/// <remarks>Each write patches only the changed fields, so the object's other fields are preserved. Not thread-safe.</remarks>
internal sealed class Ovn4nfvObjectWriter(IKubernetesApi api, Ovn4nfvKind kind, NodeName node, TimeProvider time, ILogger log)
{
    /// <summary>The annotation that identifies the object's network. The status of these kinds has no field for it.</summary>
    public const string VniKey = "fabric.cni.dev/vni";

    private readonly Ovn4nfvWarnings _warnings = new(api, kind, node, time);
    private string? _lastError;

    /// <returns>False if the write must be retried even if the object does not change.</returns>
    public async Task<bool> TryWriteAsync(Ovn4nfvObject stored, NetworkResult result, CancellationToken cancellationToken)
    {
        try
        {
            await WriteAsync(stored, result, cancellationToken);
            _lastError = null;
            return true;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.NotFound)
        {
            // The object was changed or deleted. The watch will deliver that change, which produces a new result.
            return true;
        }
        catch (KubernetesException e)
        {
            var error = $"{ObjectKey.Of(stored)}: {e.Message}";
            if (error != _lastError)
                log.LogWarning("the status of {Resource} {Object} can't be written: {Reason}", kind.Resource, ObjectKey.Of(stored), e.Message);
            _lastError = error;
            return false;
        }
    }

    private async Task WriteAsync(Ovn4nfvObject stored, NetworkResult result, CancellationToken cancellationToken)
    {
        var (ns, name, isDeleted) = (stored.Metadata.Namespace, stored.Metadata.Name!, stored.Metadata.DeletionTimestamp is not null);
        if (result.Report is { } report && report.Generation == (stored.Metadata.Generation ?? 0))
        {
            if (StateOf(report, isDeleted) is { } state && state != stored.Status?.State)
            {
                var status = JsonSerializer.SerializeToUtf8Bytes(new StatusPatch(new Ovn4nfvStatus(state)), Ovn4nfvJson.Default.StatusPatch);
                await api.PatchAsync(kind.Resource, ns, name, new ApiPatch.Merge(status), "status", cancellationToken);
            }
            if (WarningOf(report, stored) is var (reason, message) && !(isDeleted && !result.NeedsFinalizer))
                await _warnings.WriteAsync(stored, reason, message, cancellationToken);
        }
        ImmutableArray<string> finalizers = stored.Metadata.Finalizers ?? [];
        var vni = result.Report?.Vni is { } assigned ? assigned.Value.ToString(CultureInfo.InvariantCulture) : null;
        var isAnnotated = vni is null || stored.Metadata.Annotations?.GetValueOrDefault(VniKey) == vni;
        var hasFinalizer = finalizers.Contains(kind.Finalizer);
        // An object that is being deleted can't get a new finalizer.
        var keepsFinalizers = hasFinalizer == result.NeedsFinalizer || isDeleted && result.NeedsFinalizer;
        if (isAnnotated && keepsFinalizers)
            return;
        var metadata = new ObjectMeta(ResourceVersion: stored.Metadata.ResourceVersion,
            Annotations: isAnnotated ? null : ImmutableSortedDictionary<string, string>.Empty.Add(VniKey, vni!),
            Finalizers: keepsFinalizers ? null : hasFinalizer ? finalizers.Remove(kind.Finalizer) : finalizers.Add(kind.Finalizer));
        await api.PatchAsync(kind.Resource, ns, name, ApiPatch.Merge.Of(metadata), null, cancellationToken);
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

/// <summary>The part of a merge patch that changes the state.</summary>
internal sealed record StatusPatch(Ovn4nfvStatus Status);
