using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>
/// What the container runtime wants done for a pod beside its interface: the capabilities <c>portMappings</c> and <c>bandwidth</c> (CONVENTIONS.md of the
/// CNI project).
/// </summary>
/// <param name="Bandwidth">Null: no limits.</param>
public sealed record RuntimeConfig(
    ImmutableArray<HostPort> HostPorts,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] Bandwidth? Bandwidth = null)
{
    private const string Marker = ";runtimeConfig=";

    public static RuntimeConfig None { get; } = new([]);

    [JsonIgnore]
    public bool IsEmpty => HostPorts.IsEmpty && Bandwidth is null;

    /// <summary>Appends this to a configuration's digest.</summary>
    public string AppendTo(string digest) => IsEmpty ? digest : digest + Marker + JsonSerializer.Serialize(this, NodeEventJson.Default.RuntimeConfig);

    /// <summary>
    /// Reads what <see cref="AppendTo"/> has written. An older release leaves members out of snapshots that it does not know, but keeps the digest.
    /// </summary>
    public static RuntimeConfig? OfDigest(string digest)
    {
        var start = digest.IndexOf(Marker, StringComparison.Ordinal);
        if (start < 0)
            return null;
        start += Marker.Length;
        var end = digest.IndexOf(';', start);
        return JsonSerializer.Deserialize(digest[start..(end < 0 ? digest.Length : end)], NodeEventJson.Default.RuntimeConfig);
    }

    // An ImmutableArray compares by reference, and this is a value.
    public bool Equals(RuntimeConfig? other) => other is not null && HostPorts.SequenceEqual(other.HostPorts) && Bandwidth == other.Bandwidth;

    public override int GetHashCode() => HashCode.Combine(HostPorts.Length, Bandwidth);
}

/// <summary>A port of the node that leads to a port of the pod.</summary>
/// <param name="Protocol"><c>tcp</c>, <c>udp</c> or <c>sctp</c>.</param>
/// <param name="Address">The one address of the node that leads to the pod. Null: all; <c>0.0.0.0</c> or <c>::</c>: all of that family.</param>
public sealed record HostPort(int Port, int ContainerPort, [property: Redact(Sensitive.Identifier)] string Protocol, IpAddress? Address)
{
    /// <summary>Whether some packet would belong to both.</summary>
    public bool Overlaps(HostPort other) => Port == other.Port && Protocol == other.Protocol
        && (Address is not { } own || other.Address is not { } its || own.IsV6 == its.IsV6 && (own == its || own.Bits == 0 || its.Bits == 0));

    /// <summary>Whether this address family leads to the pod.</summary>
    public bool Serves(bool isV6) => Address is not { } address || address.IsV6 == isV6;

    public override string ToString() => Address is not { } address ? $"{Port}/{Protocol}" : $"{(address.IsV6 ? $"[{address}]" : address)}:{Port}/{Protocol}";
}

/// <summary>How much a pod may receive and send.</summary>
/// <param name="Ingress">To the pod; null: no limit.</param>
/// <param name="Egress">From the pod; null: no limit.</param>
public sealed record Bandwidth(RateLimit? Ingress, RateLimit? Egress);

/// <summary>A rate, and how much may pass at once after a pause.</summary>
public sealed record RateLimit(long BitsPerSecond, long BurstBits);
