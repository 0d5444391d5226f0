using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Keeps the annotations and grants of this node's pods in a file, so that they can start after a reboot without the API server.</summary>
/// <remarks>The file is a cache: without it, a pod waits for the API server. Lives on the event loop.</remarks>
public sealed class StoredPods(string path, KnownPods pods, NodeProjection projection, TimeProvider time, ILogger<StoredPods> log) : IAgentPart
{
    public const string FileName = "pods.json";

    /// <summary>Limits the writes while pods come and go.</summary>
    private static readonly TimeSpan s_writeInterval = TimeSpan.FromSeconds(10);

    private ImmutableSortedDictionary<string, StoredPod> _stored = ImmutableSortedDictionary<string, StoredPod>.Empty;
    private Task _writing = Task.CompletedTask;
    private bool _hasWriteFailed;

    /// <param name="uid">The uid by which the kubelet knows the pod.</param>
    /// <returns>Null if the pod was not on this node when the file was written.</returns>
    public StoredPod? Find(string uid) => _stored.GetValueOrDefault(uid);

    public Task LoadAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (File.Exists(path))
                _stored = JsonSerializer.Deserialize(File.ReadAllBytes(path), StoredPodsJson.Default.ByUid) ?? _stored;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            log.LogWarning("{Path} can't be read, so pods start only once the Kubernetes API answers: {Reason}", path, e.Message);
        }
        return Task.CompletedTask;
    }

    /// <summary>The kubelet updates a Pod after its ADD, so the pods' changes also announce new interfaces.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (long seen = 0; ;)
        {
            if (!_hasWriteFailed)
                await pods.CacheChanged.WaitAsync(seen, cancellationToken);
            await Task.Delay(s_writeInterval, time, cancellationToken);
            seen = pods.CacheChanged.Count;
            await SaveAsync();
        }
    }

    public Task PrepareStopAsync(CancellationToken cancellationToken) => SaveAsync().WaitAsync(cancellationToken);

    private async Task SaveAsync()
    {
        await _writing;
        if (pods.All is not { } all)
            return;
        var interfaces = VirtualInterfaces().ToLookup(entry => entry.Uid, entry => entry.Key);
        var current = all.Where(pod => !pod.HasEnded).DistinctBy(UidOf).ToImmutableSortedDictionary(UidOf, Describe);
        if (!_hasWriteFailed && current.SequenceEqual(_stored))
            return;
        _stored = current;
        await (_writing = WriteAsync(current));

        static string UidOf(PodSummary pod) => pod.MirrorOf ?? pod.Uid;

        // The runtime deletes a pod's sandbox before it creates the next, so earlier interfaces stay.
        StoredPod Describe(PodSummary pod) =>
            new(pod.Annotations with { PodCreated = pod.CreatedAt }, [.. (Find(UidOf(pod))?.Interfaces ?? []).Union(interfaces[UidOf(pod)])]);
    }

    private IEnumerable<(string Uid, string Key)> VirtualInterfaces()
    {
        foreach (var port in projection.State.Ports.Values)
        {
            if (port.Request is not { Virtual.Network: var name, Pod: { } pod } request)
                continue;
            if (projection.State.Networks.GetValueOrDefault(name) is { } network)
                yield return (pod.Uid, StoredPod.InterfaceKey(network.Vni, request.ConfigurationDigest));
        }
    }

    private async Task WriteAsync(ImmutableSortedDictionary<string, StoredPod> byUid)
    {
        try
        {
            await Task.Run(() => AtomicFile.Write(path, JsonSerializer.SerializeToUtf8Bytes(byUid, StoredPodsJson.Default.ByUid), AtomicFile.Private));
            _hasWriteFailed = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasWriteFailed)
                log.LogWarning("{Path} can't be written, so after a reboot new pods start only once the Kubernetes API answers: {Reason}", path, e.Message);
            _hasWriteFailed = true;
        }
    }
}

/// <param name="Interfaces">The <see cref="InterfaceKey"/> of each interface on a virtual network that the pod was granted.</param>
public sealed record StoredPod(PodAnnotations Annotations, ImmutableArray<string> Interfaces)
{
    /// <summary>The digest covers the chosen addresses and MAC. The VNI tells a network from a later one of the same name.</summary>
    public static string InterfaceKey(Vni vni, string configurationDigest) => $"{vni}/{configurationDigest}";

    public bool Equals(StoredPod? other) => Annotations == other?.Annotations && Interfaces.SequenceEqual(other.Interfaces);

    public override int GetHashCode() => Annotations.GetHashCode();
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, IgnoreReadOnlyProperties = true)]
[JsonSerializable(typeof(ImmutableSortedDictionary<string, StoredPod>), TypeInfoPropertyName = "ByUid")]
internal sealed partial class StoredPodsJson : JsonSerializerContext;
