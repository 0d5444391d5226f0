using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Policy.Agent;

namespace Fabric.Diagnosis.Agent;

/// <summary>Tracks changes to the object fields that affect connectivity. Lives on the event loop.</summary>
/// <param name="hasPodsIn">Whether the node has pods of a namespace. Other namespaces and their policies don't concern it.</param>
internal sealed class ChangeTracker(Action<ObjectChange> changed, Func<string, bool> hasPodsIn, TimeProvider time) : IPolicyObjectListener
{
    private const string Pod = "Pod", Namespace = "Namespace", Service = "Service", AnnotationPrefix = "fabric.cni.dev/";

    /// <summary>The maximum age at which a newly seen Service is reported as created. It allows for clock skew and watch reconnects.</summary>
    private static readonly TimeSpan s_maxCreationAge = TimeSpan.FromMinutes(1);

    /// <summary>When tracking began, less one second, because creation timestamps are truncated to seconds.</summary>
    private readonly DateTimeOffset _started = time.GetUtcNow().AddSeconds(-1);

    private readonly Dictionary<(string Kind, ObjectKey Key), (byte[] Fields, FieldManagers? Writers)> _lastSeen = [];

    public void Received(string kind, ObjectMeta metadata, JsonElement? spec)
    {
        var (key, fields) = (new ObjectKey(metadata.Namespace, metadata.Name ?? ""), FieldsOf(metadata, spec));
        var isKnown = _lastSeen.TryGetValue((kind, key), out var before);
        _lastSeen[(kind, key)] = (fields, metadata.Writers);
        var manager = metadata.Writers?.WriterSince(before.Writers);
        if (!isKnown && kind != Pod && metadata.CreationTimestamp >= _started && !IsPreexistingService(kind, metadata))
            Report(kind, key, ObjectChange.Created, [], manager);
        else if (isKnown && !fields.AsSpan().SequenceEqual(before.Fields) && FieldDiff.Compute(before.Fields, fields) is { IsEmpty: false } changes)
            Report(kind, key, ObjectChange.Changed, changes, manager);
    }

    public void Deleted(string kind, ObjectKey key)
    {
        // The creation and deletion of pods are not reported, because the node's main journal already has them.
        if (_lastSeen.Remove((kind, key)) && kind != Pod)
            Report(kind, key, ObjectChange.Deleted, [], null);
    }

    /// <summary>Clears the cache of a kind that is no longer watched. Otherwise edits made meanwhile would be reported with a wrong time.</summary>
    public void Forget(string kind)
    {
        foreach (var key in _lastSeen.Keys.Where(key => key.Kind == kind).ToList())
            _lastSeen.Remove(key);
    }

    /// <summary>Serializes the spec (or else the labels) and Fabric's annotations. Other annotations may hold anything, so they are omitted.</summary>
    private static byte[] FieldsOf(ObjectMeta metadata, JsonElement? spec)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer);
        writer.WriteStartObject();
        foreach (var (name, value) in spec is null && metadata.Labels is { } labels ? labels : ImmutableSortedDictionary<string, string>.Empty)
            writer.WriteString($"metadata.labels.{name}", value);
        foreach (var (name, value) in metadata.Annotations?.Where(a => a.Key.StartsWith(AnnotationPrefix, StringComparison.Ordinal)) ?? [])
            writer.WriteString($"metadata.annotations.{name}", value);
        if (spec is { } present)
        {
            writer.WritePropertyName("spec");
            present.WriteTo(writer);
        }
        writer.WriteEndObject();
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Whether a Service is from the initial list rather than new. The watch may begin long after the agent starts.</summary>
    private bool IsPreexistingService(string kind, ObjectMeta metadata) => kind == Service && time.GetUtcNow() - metadata.CreationTimestamp > s_maxCreationAge;

    private void Report(string kind, ObjectKey key, string action, ImmutableArray<FieldChange> fields, string? manager)
    {
        if (kind is Pod or Service || (kind == Namespace ? key.Name : key.Namespace) is not { } ns || hasPodsIn(ns))
            changed(new ObjectChange(time.GetUtcNow(), $"{kind} {key}", action, fields, manager));
    }
}
