using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>The latest observations of all members, kept across restarts of this agent's actor system. Any thread may read them.</summary>
internal sealed class MemberObservations
{
    private readonly TimeProvider _time;
    private AgentObservation[] _seen = [];
    private string[] _candidates = [];

    public MemberObservations(TimeProvider time)
    {
        _time = time;
        Clients = new ClientObservations(Changed);
    }

    public ChangeSignal Changed { get; } = new();

    /// <summary>The clients: agents without a member slot.</summary>
    public ClientObservations Clients { get; }

    public SuspectNodes Suspects { get; } = new();

    /// <summary>Sorted by node name. Returns the same array until an observation changes.</summary>
    public ImmutableArray<AgentObservation> Seen => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _seen));

    /// <summary>
    /// The nodes of the control members that are up and reachable. Members of the newest release come first, because the others can't read the cluster's
    /// data after an upgrade. Within a release, the oldest member comes first.
    /// </summary>
    public ImmutableArray<string> Candidates => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _candidates));

    /// <summary>Replaces the previous observations. An unchanged observation keeps its timestamp.</summary>
    /// <param name="members">The oldest first.</param>
    /// <param name="self">The observing agent's node. It counts as reachable, regardless of other members' reports.</param>
    public void See(IReadOnlyCollection<AgentObservation> members, string? self = null)
    {
        var before = Volatile.Read(ref _seen).ToDictionary(m => m.Node, StringComparer.Ordinal);
        var now = _time.GetUtcNow();
        var seen = new SortedDictionary<string, AgentObservation>(StringComparer.Ordinal);
        // An agent that has restarted at the same address may briefly appear twice. The newest entry wins.
        foreach (var member in members)
        {
            var old = before.GetValueOrDefault(member.Node);
            seen[member.Node] = old is not null && IsSame(old, member) ? old : member with { Since = now };
        }
        if (self is not null)
            Suspects.Add(AgentObservation.DisconnectedFrom(self, members));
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
