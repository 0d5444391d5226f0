using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>The labels of namespaces. They are watched only after a feature has asked for them. Lives on the event loop.</summary>
public sealed class KnownNamespaces(IKubernetesApi api, TimeProvider time, ILogger<KnownNamespaces> log, Func<double> jitter) : IAgentPart
{
    private readonly Informer<NamespaceObject, ImmutableSortedDictionary<string, string>> _namespaces = new(
        api, NamespaceObject.Resource, ObjectQuery.All, o => NamespaceLabels.Of(o.Metadata.Name!, o.Metadata.Labels), time, log, jitter)
    { ListsFromCache = true };

    private readonly ChangeSignal _needed = new();

    public bool StartsBeforeRecovery => true;

    public ChangeSignal Changed => _namespaces.Changed;

    public bool IsCacheSynced => _namespaces.HasSynced;

    /// <summary>Starts the watch. It keeps running, because a deleted object that needed it is often recreated.</summary>
    public void Start() => _needed.Raise();

    /// <returns>Null if the watch has not delivered the namespace.</returns>
    public ImmutableSortedDictionary<string, string>? LabelsOf(string ns) => _namespaces.Objects.GetValueOrDefault(new ObjectKey(null, ns));

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await _needed.WaitAsync(seen: 0, cancellationToken);
        await _namespaces.RunAsync(cancellationToken);
    }
}
