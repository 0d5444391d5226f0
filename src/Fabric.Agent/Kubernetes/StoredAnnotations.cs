using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Keeps the annotations of this node's pods in a file, so that the pods can start after a reboot while the API server does not answer.</summary>
/// <remarks>The file is a cache: without it, a pod waits for the API server. Lives on the event loop.</remarks>
public sealed class StoredAnnotations(string path, KnownPods pods, TimeProvider time, ILogger<StoredAnnotations> log) : IAgentPart
{
    public const string FileName = "pod-annotations.json";

    /// <summary>Limits the writes while pods come and go.</summary>
    private static readonly TimeSpan s_writeInterval = TimeSpan.FromSeconds(10);

    private ImmutableSortedDictionary<string, PodAnnotations> _stored = ImmutableSortedDictionary<string, PodAnnotations>.Empty;
    private Task _writing = Task.CompletedTask;

    /// <param name="uid">The uid by which the kubelet knows the pod.</param>
    /// <returns>Null if the pod was not on this node when the file was written.</returns>
    public PodAnnotations? Find(string uid) => _stored.GetValueOrDefault(uid);

    public Task LoadAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (File.Exists(path))
                _stored = JsonSerializer.Deserialize(File.ReadAllBytes(path), StoredAnnotationsJson.Default.ByUid) ?? _stored;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            log.LogWarning("{Path} can't be read, so pods start only once the Kubernetes API answers: {Reason}", path, e.Message);
        }
        return Task.CompletedTask;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (long seen = 0; ;)
        {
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
        var current = all.Where(pod => !pod.HasEnded).DistinctBy(UidOf)
            .ToImmutableSortedDictionary(UidOf, pod => pod.Annotations with { PodCreated = pod.CreatedAt });
        if (current.SequenceEqual(_stored))
            return;
        _stored = current;
        await (_writing = Task.Run(() => Write(current), CancellationToken.None));

        static string UidOf(PodSummary pod) => pod.MirrorOf ?? pod.Uid;
    }

    private void Write(ImmutableSortedDictionary<string, PodAnnotations> byUid)
    {
        try
        {
            AtomicFile.Write(path, JsonSerializer.SerializeToUtf8Bytes(byUid, StoredAnnotationsJson.Default.ByUid), AtomicFile.Private);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.LogWarning("{Path} can't be written, so after a reboot new pods start only once the Kubernetes API answers: {Reason}", path, e.Message);
        }
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, IgnoreReadOnlyProperties = true)]
[JsonSerializable(typeof(ImmutableSortedDictionary<string, PodAnnotations>), TypeInfoPropertyName = "ByUid")]
internal sealed partial class StoredAnnotationsJson : JsonSerializerContext;
