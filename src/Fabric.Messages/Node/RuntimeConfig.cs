using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The container runtime's capability arguments <c>portMappings</c> and <c>bandwidth</c> (CONVENTIONS.md of the CNI project).</summary>
/// <param name="Bandwidth">Null: no limits.</param>
public sealed record RuntimeConfig(
    ImmutableArray<HostPort> HostPorts,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] Bandwidth? Bandwidth = null)
{
    private const string Marker = ";runtimeConfig=";

    public static RuntimeConfig None { get; } = new([]);

    [JsonIgnore]
    public bool IsEmpty => HostPorts.IsEmpty && Bandwidth is null;

    /// <summary>Appends this as JSON to the CNI configuration's digest, which tells whether a repeated ADD asks for the same settings.</summary>
    public string AppendTo(string digest) => IsEmpty ? digest : digest + Marker + JsonSerializer.Serialize(this, NodeEventJson.Default.RuntimeConfig);

    /// <summary>Parses the result of <see cref="AppendTo"/>. An older release drops unknown properties from snapshots, but preserves the digest.</summary>
    public static RuntimeConfig? FromDigest(string digest)
    {
        var start = digest.IndexOf(Marker, StringComparison.Ordinal);
        if (start < 0)
            return null;
        start += Marker.Length;
        var end = digest.IndexOf(';', start);
        return JsonSerializer.Deserialize(digest[start..(end < 0 ? digest.Length : end)], NodeEventJson.Default.RuntimeConfig);
    }

    // ImmutableArray compares by reference, but this type needs value equality.
    public bool Equals(RuntimeConfig? other) => other is not null && HostPorts.SequenceEqual(other.HostPorts) && Bandwidth == other.Bandwidth;

    public override int GetHashCode() => HashCode.Combine(HostPorts.Length, Bandwidth);
}

/// <summary>A host port that is forwarded to a container port.</summary>
/// <param name="Protocol"><c>tcp</c>, <c>udp</c> or <c>sctp</c>.</param>
/// <param name="Address">The host IP. Null matches all of the node's addresses, and <c>0.0.0.0</c> or <c>::</c> all of one family.</param>
public sealed record HostPort(int Port, int ContainerPort, [property: Redact(Sensitive.Identifier)] string Protocol, IpAddress? Address = null)
{
    /// <summary>Whether a packet could match both mappings.</summary>
    public bool Overlaps(HostPort other) => Port == other.Port && Protocol == other.Protocol
        && (Address is not { } left || other.Address is not { } right || left.IsV6 == right.IsV6 && (left == right || left.Bits == 0 || right.Bits == 0));

    /// <summary>Whether the mapping applies to this address family.</summary>
    public bool AppliesToFamily(bool isV6) => Address is not { } address || address.IsV6 == isV6;

    public override string ToString() => Address is not { } address ? $"{Port}/{Protocol}" : $"{(address.IsV6 ? $"[{address}]" : address)}:{Port}/{Protocol}";
}

/// <summary>A host port with one address of the pod that it is forwarded to.</summary>
public sealed record PodHostPort(HostPort Port, IpAddress Pod)
{
    /// <summary>Compares two lists by value. An unknown list differs from an empty one.</summary>
    public static bool AreSame(ImmutableArray<PodHostPort>? left, ImmutableArray<PodHostPort>? right) =>
        left is null == right is null && (left ?? []).SequenceEqual(right ?? []);
}

/// <summary>A pod's bandwidth limits.</summary>
/// <param name="Ingress">To the pod; null: no limit.</param>
/// <param name="Egress">From the pod; null: no limit.</param>
public sealed record Bandwidth(RateLimit? Ingress, RateLimit? Egress);

/// <summary>The rate and burst size of a token bucket.</summary>
public sealed record RateLimit(long BitsPerSecond, long BurstBits);
