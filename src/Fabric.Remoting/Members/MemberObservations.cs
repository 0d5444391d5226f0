using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>The last observed state of each Akka cluster member, kept across restarts of this agent's actor system. Any thread may read it.</summary>
internal sealed class MemberObservations
{
    private readonly TimeProvider _time;
    private AgentObservation[] _members = [];
    private string[] _candidates = [];

    public MemberObservations(TimeProvider time)
    {
        _time = time;
        Clients = new ClientObservations(Changed);
    }

    public ChangeSignal Changed { get; } = new();

    /// <summary>The clients: agents that connect to a member instead of joining the cluster.</summary>
    public ClientObservations Clients { get; }

    public SuspectNodes Suspects { get; } = new();

    /// <summary>Sorted by node name. Returns the same array until an observation changes.</summary>
    public ImmutableArray<AgentObservation> Members => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _members));

    /// <summary>
    /// The nodes of the control members that are up and reachable. Members of the newest release come first, because the others can't read the cluster's
    /// data after an upgrade. Within a release, the oldest member comes first. Control members are those that may run singletons.
    /// </summary>
    public ImmutableArray<string> LeaderCandidates => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _candidates));

    /// <summary>Replaces the previous observations. An unchanged observation keeps its timestamp.</summary>
    /// <param name="members">The oldest first.</param>
    /// <param name="self">The observing agent's node. It counts as reachable, regardless of other members' reports.</param>
    public void Update(IReadOnlyCollection<AgentObservation> members, string? self = null)
    {
        var before = Volatile.Read(ref _members).ToDictionary(m => m.Node, StringComparer.Ordinal);
        var now = _time.GetUtcNow();
        var current = new SortedDictionary<string, AgentObservation>(StringComparer.Ordinal);
        // An agent that has restarted at the same address may briefly appear twice. The newest entry wins.
        foreach (var member in members)
        {
            var old = before.GetValueOrDefault(member.Node);
            current[member.Node] = old is not null && IsSame(old, member) ? old : member with { Since = now };
        }
        if (self is not null)
            Suspects.Add(AgentObservation.DisconnectedFrom(self, members));
        string[] candidates =
        [
            .. members.Where(m => m is { IsControl: true, Status: "up" } && (m.IsReachable || m.Node == self))
                .OrderByDescending(m => m.Format).Select(m => m.Node).Distinct(),
        ];
        var isUnchanged = current.Count == before.Count && current.All(s => ReferenceEquals(before.GetValueOrDefault(s.Key), s.Value));
        if (isUnchanged && candidates.SequenceEqual(_candidates))
            return;
        Volatile.Write(ref _candidates, candidates);
        if (!isUnchanged)
            Volatile.Write(ref _members, [.. current.Values]);
        Changed.Raise();
    }

    private static bool IsSame(AgentObservation a, AgentObservation b) =>
        (a.Address, a.Slot, a.IsControl, a.Status, a.Format) == (b.Address, b.Slot, b.IsControl, b.Status, b.Format)
        && a.UnreachableFrom.SequenceEqual(b.UnreachableFrom, StringComparer.Ordinal);
}
