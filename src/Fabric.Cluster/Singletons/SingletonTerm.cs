using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>What the controllers share while this node holds the singleton lease, and the faults of their current round.</summary>
public sealed class SingletonTerm
{
    /// <summary>
    /// How soon an unfinished round is repeated. If nodes still wait after a finished one, <see cref="WaitingRetryAfter"/> applies.
    /// </summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan WaitingRetryAfter = TimeSpan.FromSeconds(30);

    private readonly List<string> _faults = [];
    private readonly HashSet<PersistenceId> _loaded = [];

    internal SingletonTerm(ClusterSettings settings, ClusterEntities entities, INodeObjects? nodes, ChangeSignal changed, TimeProvider time) =>
        (Settings, Entities, Nodes, Changed, Time, Silent) = (settings, entities, nodes, changed, time, new SilentMembers(time));

    public ClusterSettings Settings { get; }

    public ClusterEntities Entities { get; }

    /// <summary>Null outside Kubernetes.</summary>
    public INodeObjects? Nodes { get; }

    /// <summary>Raising it starts a round.</summary>
    public ChangeSignal Changed { get; }

    public TimeProvider Time { get; }

    public Membership.State Members => Entities.Membership.State;

    public SilentMembers Silent { get; }

    public ClusterInterfaces Interfaces { get; set; } = new([]);

    /// <summary>Why the store refuses this round's events. It stops everything, so it is kept apart from the other faults.</summary>
    internal string? StoreFault { get; private set; }

    internal ImmutableArray<string> Faults => [.. _faults];

    public static TimeSpan? Sooner(TimeSpan? a, TimeSpan? b) => a is null || b < a ? b ?? a : a;

    /// <summary>Shows a fault in <c>fabric status</c> until the next round.</summary>
    public void Report(string fault) => _faults.Add(fault);

    /// <summary>Reads what earlier holders wrote to a stream that only the holder writes, once in a term.</summary>
    /// <returns>Null if it has been read; else when to try again.</returns>
    public async Task<TimeSpan?> LoadAsync(ClusterEntity entity, CancellationToken cancellationToken)
    {
        var retry = _loaded.Contains(entity.Id) ? null : Unless(await entity.RefreshAsync(cancellationToken));
        if (retry is null)
            _loaded.Add(entity.Id);
        return retry;
    }

    /// <returns>Null if the command was carried out; else when to try again.</returns>
    public TimeSpan? Unless(AskResult result) => result is AskResult.Replied ? null : Failed(result);

    /// <summary>Reports a command that was not carried out, and returns when to try again.</summary>
    public TimeSpan Failed(AskResult result)
    {
        if (result is AskResult.Unavailable { IsStoreFault: true } fault)
        {
            StoreFault = fault.Reason;
            return RetryAfter;
        }
        Report(result switch
        {
            AskResult.Rejected rejected => rejected.Reason.Message,
            AskResult.Unavailable unavailable => unavailable.Reason,
            _ => throw new InvariantBrokenException($"unexpected answer {result}"),
        });
        return result is AskResult.Rejected ? WaitingRetryAfter : RetryAfter;
    }

    internal void BeginRound()
    {
        _faults.Clear();
        StoreFault = null;
    }
}
