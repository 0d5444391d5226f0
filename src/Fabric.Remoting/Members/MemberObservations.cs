using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>What this agent's successive cluster systems have last seen of all members. Any thread may read it.</summary>
internal sealed class MemberObservations
{
    private readonly TimeProvider _time;
    private AgentObservation[] _seen = [];
    private string[] _candidates = [];

    public MemberObservations(TimeProvider time)
    {
        _time = time;
        Guests = new ClientObservations(Changed);
    }

    public ChangeSignal Changed { get; } = new();

    /// <summary>Agents without a seat.</summary>
    public ClientObservations Guests { get; }

    /// <summary>In the order of the nodes' names. The same array until something changes.</summary>
    public ImmutableArray<AgentObservation> Seen => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _seen));

    /// <summary>
    /// The nodes of the control members that are up and reached: those of the newest release first, because after its upgrade the others can't read what
    /// the cluster writes, and of these the oldest.
    /// </summary>
    public ImmutableArray<string> Candidates => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _candidates));

    /// <summary>Replaces what was seen before. A sighting that has not changed keeps its time.</summary>
    /// <param name="members">The oldest first.</param>
    /// <param name="self">The node of the agent that sees them. It reaches itself, whatever others say.</param>
    public void See(IReadOnlyCollection<AgentObservation> members, string? self = null)
    {
        var before = Volatile.Read(ref _seen).ToDictionary(m => m.Node, StringComparer.Ordinal);
        var now = _time.GetUtcNow();
        var seen = new SortedDictionary<string, AgentObservation>(StringComparer.Ordinal);
        // An agent that returned to its address may be there twice for a moment: the newest counts.
        foreach (var member in members)
        {
            var old = before.GetValueOrDefault(member.Node);
            seen[member.Node] = old is not null && IsSame(old, member) ? old : member with { Since = now };
        }
        string[] candidates =
        [
            .. members.Where(m => m is { IsControl: true, Status: "up" } && (m.IsReachable || m.Node == self))
                .OrderByDescending(m => m.Format).Select(m => m.Node).Distinct(),
        ];
        var isOld = seen.Count == before.Count && seen.All(s => ReferenceEquals(before.GetValueOrDefault(s.Key), s.Value));
        if (isOld && candidates.SequenceEqual(_candidates))
            return;
        Volatile.Write(ref _candidates, candidates);
        if (!isOld)
            Volatile.Write(ref _seen, [.. seen.Values]);
        Changed.Raise();
    }

    private static bool IsSame(AgentObservation a, AgentObservation b) =>
        (a.Address, a.Seat, a.IsControl, a.Status, a.Format) == (b.Address, b.Seat, b.IsControl, b.Status, b.Format)
        && a.UnreachableFrom.SequenceEqual(b.UnreachableFrom, StringComparer.Ordinal);
}
