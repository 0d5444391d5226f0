using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>Assigns addresses or port numbers to attachments (pod interfaces). An attachment has at most one number, and a number at most one owner.</summary>
/// <remarks>
/// Allocation is next-fit. A released number is quarantined for <see cref="Quarantine"/>, so that its previous owner's neighbor entries, connections and
/// packets in flight are gone before it is reused (docs/reference/pod-network.md). <see cref="Quarantined"/> maps each quarantined number to the
/// time of its release.
/// </remarks>
/// <param name="Allocations">The allocated number of each attachment.</param>
/// <param name="Owners">The owner of each allocated number.</param>
/// <param name="Last">The most recently allocated number.</param>
public sealed record Allocator<T>(
    [property: JsonPropertyName("held")] ImmutableSortedDictionary<AttachmentId, T> Allocations,
    [property: JsonPropertyName("holders")] ImmutableSortedDictionary<T, AttachmentId> Owners,
    [property: JsonPropertyName("resting")] ImmutableSortedDictionary<T, DateTimeOffset> Quarantined,
    T? Last)
    where T : struct, IComparable<T>
{
    public static TimeSpan Quarantine { get; } = TimeSpan.FromSeconds(60);

    public static Allocator<T> Empty { get; } = new(
        ImmutableSortedDictionary<AttachmentId, T>.Empty,
        ImmutableSortedDictionary<T, AttachmentId>.Empty,
        ImmutableSortedDictionary<T, DateTimeOffset>.Empty,
        null);

    public Allocator<T> Assign(AttachmentId attachment, T number) => new(
        Allocations.SetItem(attachment, number), Owners.SetItem(number, attachment), Quarantined.Remove(number), number);

    public Allocator<T> Release(AttachmentId attachment, T number, DateTimeOffset at) => this with
    {
        Allocations = Allocations.Remove(attachment),
        Owners = Owners.Remove(number),
        // Drop expired quarantine entries. They would pile up in an IPv6 block, where an address is seldom reused.
        Quarantined = Quarantined.RemoveRange(Quarantined.Where(r => at - r.Value >= Quarantine).Select(r => r.Key)).SetItem(number, at),
    };

    public bool IsAllocated(T number) => Owners.ContainsKey(number);

    /// <summary>Whether the number was released less than <see cref="Quarantine"/> ago. Setting the clock back does not end a quarantine.</summary>
    public bool IsQuarantined(T number, DateTimeOffset at) => Quarantined.TryGetValue(number, out var since) && at - since < Quarantine;

    public IEnumerable<T> QuarantinedAt(DateTimeOffset at) => Quarantined.Where(entry => at - entry.Value < Quarantine).Select(entry => entry.Key);

    /// <summary>The number that has been quarantined longest among those that satisfy <paramref name="isEligible"/>; null if there is none.</summary>
    public T? OldestQuarantined(Predicate<T> isEligible)
    {
        T? best = null;
        var since = DateTimeOffset.MaxValue;
        foreach (var (number, at) in Quarantined)
        {
            if (at < since && isEligible(number))
                (best, since) = (number, at);
        }
        return best;
    }
}
