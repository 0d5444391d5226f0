using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Lists the successive assignments of an IP address.</summary>
public sealed class AddressHistory(NodeHistory history)
{
    private readonly CauseFinder _causes = new(history);

    /// <returns>Oldest first in each pool; empty if the retained events never assign the address.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<ImmutableArray<AddressAllocationPeriod>> ListAllocationsAsync(IpAddress address, CancellationToken cancellationToken)
    {
        var assignments = ImmutableArray.CreateBuilder<AddressAllocationPeriod>();
        foreach (var pool in await history.ListStreamsAsync($"{AddressPool.PersistenceKind}/", cancellationToken))
        {
            if (Port.IsPoolOf(pool, address))
                assignments.AddRange(await ListInPoolAsync(pool, address, cancellationToken));
        }
        return assignments.ToImmutable();
    }

    private async Task<List<AddressAllocationPeriod>> ListInPoolAsync(PersistenceId pool, IpAddress address, CancellationToken cancellationToken)
    {
        var found = new List<AddressAllocationPeriod>();
        var criterion = new EventCriterion.All(new EventCriterion.InStream(pool), new EventCriterion.PayloadContains($"\"{address}\""));
        foreach (var e in await history.FindAsync(new EventSearch(criterion), cancellationToken))
        {
            if (e.Event is PoolEvent.AddressAllocated allocated && allocated.Address == address)
            {
                var chain = await _causes.ExplainEventAsync(e, cancellationToken);
                found.Add(new AddressAllocationPeriod(
                    pool, allocated.Attachment, chain.Object, e.Envelope.WallTime, e.Ordering, null, null, null, allocated.WasQuarantined));
            }
            else if (e.Event is PoolEvent.AddressReleased released && released.Address == address)
            {
                var chain = await _causes.ExplainEventAsync(e, cancellationToken);
                var assignment = found.Count > 0 && found[^1] is { To: null } last && last.Attachment == released.Attachment ? last : null;
                if (assignment is not null)
                    found.RemoveAt(found.Count - 1);
                found.Add((assignment ?? new AddressAllocationPeriod(pool, released.Attachment, chain.Object, null, null, null, null, null, false)) with
                {
                    To = e.Envelope.WallTime, ToOrdering = e.Ordering, ReleaseReason = await ReleaseReasonAsync(chain, cancellationToken),
                });
            }
        }
        return found;
    }

    /// <summary>Finds why an address was released, from the event that ended its attachment. The release event has no reason.</summary>
    private async Task<string> ReleaseReasonAsync(CauseChain chain, CancellationToken cancellationToken)
    {
        foreach (var link in chain.Links.Where(l => l.Entity.Kind == Port.PersistenceKind))
        {
            if (await history.ReadEventAsync(link.Ordering, cancellationToken) is
                { Event: PortEvent.DetachRequested or PortEvent.AttachmentFailed or PortEvent.AttachmentOrphaned } end)
                return end.Event.Describe();
        }
        return chain.Missing ?? chain.Origin!.Text;
    }
}

/// <summary>The period during which an address was assigned to an attachment.</summary>
/// <param name="Pod">Null if the container runtime passed no pod name, or retention has dropped the request.</param>
/// <param name="From">Null if retention has dropped the allocation event.</param>
/// <param name="To">Null if the attachment still holds it.</param>
/// <param name="ReleaseReason">Why the address was released; null if it was not.</param>
/// <param name="WasQuarantined">Whether the address was assigned during its quarantine: the pod requested it, or no other address was free.</param>
public sealed record AddressAllocationPeriod(PersistenceId Pool, AttachmentId Attachment, ObjectRef? Pod, DateTimeOffset? From, long? FromOrdering,
    DateTimeOffset? To, long? ToOrdering, [property: JsonPropertyName("why")] string? ReleaseReason,
    [property: JsonPropertyName("endedRest")] bool WasQuarantined)
{
    /// <summary>Set only if the response covers several nodes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NodeName? Node { get; init; }
}
