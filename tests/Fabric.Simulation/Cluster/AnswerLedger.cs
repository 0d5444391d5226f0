using Fabric.Actors;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Simulation;

/// <summary>Which machines answer for the cluster's addresses, looked at all the time, and where the cluster wants them.</summary>
/// <remarks>Only the events and the kernels are read.</remarks>
internal sealed class AnswerLedger(SimulationRun run, SimulatedCluster cluster)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);

    /// <summary>What the last look may have missed, and what the machines' clocks may differ in that time.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    /// <summary>If more is wrong than one machine, its addresses may have to wait until the singletons miss its agent.</summary>
    private static readonly TimeSpan AnsweredWithin = TimeSpan.FromSeconds(60);

    /// <summary>After this nothing is left of what was wrong with a machine before.</summary>
    private static readonly TimeSpan SettledAfter = TimeSpan.FromSeconds(15);

    private readonly SortedDictionary<IpAddress, (string? Node, TimeSpan Since)> _places = [];
    private readonly SortedDictionary<string, TimeSpan> _runningSince = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TimeSpan> _stoppedAt = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TimeSpan> _wellSince = new(StringComparer.Ordinal);
    private readonly Dictionary<(IpAddress, string, string), TimeSpan> _sharedSince = [];
    private readonly Dictionary<IpAddress, TimeSpan> _silentSince = [];

    /// <summary>Names that nobody may give addresses to.</summary>
    public SortedSet<string> Drained { get; } = new(StringComparer.Ordinal);

    public void Record(Append append)
    {
        foreach (var e in append.Events.Select(e => e.Event))
        {
            if (e is AssignmentEvent.AddressesAssigned placed)
            {
                foreach (var place in placed.Addresses)
                    _places[place.Address] = (place.Node?.Value, run.Loop.Now);
            }
            else if (e is AssignmentEvent.AssignmentsRemoved left)
            {
                foreach (var address in left.Addresses)
                    _places.Remove(address);
            }
        }
    }

    /// <summary>Looks on from now to the end of the run.</summary>
    public void Begin() => _ = run.Loop.Run(async () =>
    {
        while (true)
        {
            Look();
            await Task.Delay(LookEvery, run.Loop.Time);
        }
    });

    /// <summary>Why some address is not answered for by exactly the machine where the cluster has it, or null.</summary>
    public string? WhyNotAnswered()
    {
        if (_places.Count == 0)
            return "no address has a place yet";
        var holders = cluster.Network.Holders();
        return _places.Where(p => !holders[p.Key].Select(m => m.Spec.Name).SequenceEqual([p.Value.Node!]))
                .Select(p => $"{p.Key} is at {p.Value.Node ?? "no node"}, and {Names(holders[p.Key])} answer").FirstOrDefault()
            ?? holders.Where(h => !_places.ContainsKey(h.Key)).Select(h => $"{h.Key} is nobody's, and {Names(h)} answer").FirstOrDefault();
    }

    private void Look()
    {
        var (now, holders) = (run.Loop.Now, cluster.Network.Holders());
        foreach (var machine in cluster.Machines)
            Look(machine, now);
        CheckShared(holders, now);
        CheckSilent(holders, now);
    }

    private void Look(SimulatedMachine machine, TimeSpan now)
    {
        var name = machine.Spec.Name;
        var runs = machine.Agent is { HasRecovered: true, Process: { IsAlive: true, IsPaused: false } };
        Note(_runningSince, name, runs, now);
        Note(_stoppedAt, name, !runs, now);
        Note(_wellSince, name, runs && cluster.Network.IsPluggedIn(machine) && cluster.Store.IsReachedBy(name) && machine.Switch.IsRunning
            && !Drained.Contains(name), now);
        if (!runs && machine.HasPower && !machine.Kernel.VirtualIps.IsEmpty)
            run.Check(now - _stoppedAt[name] <= AddressAssignments.AddressLifetime + Tolerance, $"{name} lets go of its addresses when its agent is down for long");
    }

    private void CheckShared(ILookup<IpAddress, SimulatedMachine> holders, TimeSpan now)
    {
        var shared = holders.SelectMany(h => h.SelectMany(a => h.Where(b => string.CompareOrdinal(a.Spec.Name, b.Spec.Name) < 0)
            .Select(b => (h.Key, a.Spec.Name, b.Spec.Name)))).ToHashSet();
        foreach (var over in _sharedSince.Keys.Where(s => !shared.Contains(s)).ToList())
            _sharedSince.Remove(over);
        foreach (var (address, a, b) in shared)
        {
            // Whose agent does not run can't let go before its time is over.
            if (!_runningSince.TryGetValue(a, out var sinceA) || !_runningSince.TryGetValue(b, out var sinceB))
            {
                _sharedSince.Remove((address, a, b));
                continue;
            }
            _sharedSince.TryAdd((address, a, b), now);
            var time = now - _sharedSince[(address, a, b)];
            run.Check(time <= AddressAssignments.MaxOverlap + Tolerance,
                $"no two machines answer for one address for longer than {AddressAssignments.MaxOverlap}, but {a} and {b} do for {address}, which is at "
                    + $"{(_places.TryGetValue(address, out var place) ? place.Node : "none")}");
        }
    }

    /// <summary>An address is answered for somewhere, soon after that has become possible.</summary>
    private void CheckSilent(ILookup<IpAddress, SimulatedMachine> holders, TimeSpan now)
    {
        foreach (var (address, place) in _places)
        {
            if (holders.Contains(address) || cluster.Store.IsDown || _wellSince.Count == 0)
            {
                _silentSince.Remove(address);
                continue;
            }
            _silentSince.TryAdd(address, now);
            TimeSpan[] reasons = [_silentSince[address], place.Since, _wellSince.Values.Min()];
            var time = now - reasons.Max();
            var limit = IsAllThatIsWrong(place.Node, _silentSince[address]) ? AddressAssignments.MaxFailoverTime + Tolerance : AnsweredWithin;
            run.Check(time <= limit, $"somebody answers for {address} within {limit}, but it is at {place.Node ?? "no node"}");
        }
    }

    /// <summary>Whether a machine has died, and all others were and are well.</summary>
    private bool IsAllThatIsWrong(string? name, TimeSpan diedAt) => cluster.Machines.All(m => m.Spec.Name == name
        ? !m.HasPower
        : _wellSince.TryGetValue(m.Spec.Name, out var since) && since + SettledAfter <= diedAt);

    private static void Note(SortedDictionary<string, TimeSpan> since, string name, bool holds, TimeSpan now)
    {
        if (holds)
            since.TryAdd(name, now);
        else
            since.Remove(name);
    }

    private static string Names(IEnumerable<SimulatedMachine> machines) => string.Join(" and ", machines.Select(m => m.Spec.Name).DefaultIfEmpty("none"));
}
