using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>Converts between a cluster's leases and Lease objects, and finds leases by a prefix of their names.</summary>
/// <remarks>
/// The spec is only for display. The authoritative data is in annotations: the real name, the value, the duration in milliseconds, and the version that was
/// replaced. The last one differs at each renewal, because a write that changes nothing gets no new resourceVersion.
/// </remarks>
internal sealed class KubernetesLeaseCodec(JournalNames names)
{
    public const string FamilyLabel = "fabric.cni.dev/lease-family";

    private const string NameKey = "fabric.cni.dev/lease";
    private const string ValueKey = "fabric.cni.dev/value";
    private const string EncodingKey = "fabric.cni.dev/value-encoding";
    private const string Base64 = "base64";
    private const string DurationKey = "fabric.cni.dev/duration-ms";
    private const string PreviousVersionKey = "fabric.cni.dev/after";

    public string ObjectName(string lease) => JournalNames.ObjectName($"{names.Cluster}-{lease}", $"{names.Cluster}\0lease\0{lease}");

    /// <summary>Selects the leases whose names have the prefix's first segment (their family), or all leases for an empty prefix.</summary>
    public ObjectQuery Query(string prefix) => names.Journals with
    {
        LabelSelector = $"{names.Journals.LabelSelector},{FamilyLabel}{(prefix.Length == 0 ? "" : $"={JournalNames.LabelValue(Family(prefix))}")}",
    };

    public LeaseObject Encode(string lease, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion, DateTimeOffset now)
    {
        var (text, base64) = JournalRecords.EncodePayload(value.Span);
        var annotations = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal)
            .Add(NameKey, lease)
            .Add(ValueKey, text ?? base64!)
            .Add(EncodingKey, text is null ? Base64 : "text")
            .Add(DurationKey, ((long)duration.TotalMilliseconds).ToString(CultureInfo.InvariantCulture))
            .Add(PreviousVersionKey, expectedVersion.ToString(CultureInfo.InvariantCulture));
        var metadata = new ObjectMeta(ObjectName(lease), names.Namespace,
            ResourceVersion: expectedVersion == 0 ? null : expectedVersion.ToString(CultureInfo.InvariantCulture),
            Labels: names.Labels.Add(FamilyLabel, JournalNames.LabelValue(Family(lease))), Annotations: annotations);
        return new LeaseObject(metadata, new LeaseSpec(
            Holder(value.Span) ?? lease, Math.Max(1, (int)Math.Ceiling(duration.TotalSeconds)), null, now, null));
    }

    /// <returns>Null if the Lease is not Fabric's.</returns>
    public static Lease? Decode(LeaseObject stored)
    {
        var annotations = stored.Metadata.Annotations;
        if (annotations is null || !annotations.TryGetValue(NameKey, out var name))
            return null;
        // An object in a format that this version does not know has no duration, so it counts as expired at once.
        var duration = long.TryParse(annotations.GetValueOrDefault(DurationKey), NumberStyles.None, CultureInfo.InvariantCulture, out var ms)
            ? TimeSpan.FromMilliseconds(ms)
            : TimeSpan.Zero;
        return new Lease(name, Version(stored), duration, Value(annotations))
        {
            // The resourceVersion can't indicate a renewal, because it also changes when another client annotates the object.
            Renewal = JournalFeed.ParseVersion(annotations.GetValueOrDefault(PreviousVersionKey)),
        };
    }

    public static long Version(LeaseObject stored) => JournalFeed.ParseVersion(stored.Metadata.ResourceVersion);

    private static byte[] Value(ImmutableSortedDictionary<string, string> annotations)
    {
        var text = annotations.GetValueOrDefault(ValueKey) ?? "";
        if (annotations.GetValueOrDefault(EncodingKey) != Base64)
            return Encoding.UTF8.GetBytes(text);
        var bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text, bytes, out var length) ? bytes[..length] : [];
    }

    private static string Family(string lease) => lease.Split('/')[0];

    /// <summary>What kubectl shows as the holder: the node that the value names, if it names one.</summary>
    private static string? Holder(ReadOnlySpan<byte> value)
    {
        try
        {
            var reader = new Utf8JsonReader(value);
            using var document = JsonDocument.ParseValue(ref reader);
            return document.RootElement is { ValueKind: JsonValueKind.Object } root && root.TryGetProperty("node", out var node)
                && node.ValueKind == JsonValueKind.String && node.GetString() is { Length: > 0 } text
                    ? text
                    : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
