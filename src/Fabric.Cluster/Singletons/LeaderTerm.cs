using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The state that the controllers share while this node is the leader, and the errors of the current reconciliation round.</summary>
public sealed class LeaderTerm
{
    /// <summary>The retry delay after a failed round. After a lasting failure, such as a rejected command, <see cref="SlowRetryAfter"/> applies.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan SlowRetryAfter = TimeSpan.FromSeconds(30);

    private readonly List<string> _faults = [];
    private readonly HashSet<PersistenceId> _loaded = [];

    internal LeaderTerm(ClusterSettings settings, ClusterEntities entities, INodeObjects? nodes, ChangeSignal changed, TimeProvider time) =>
        (Settings, Entities, Nodes, Changed, Time, Unresponsive) = (settings, entities, nodes, changed, time, new UnresponsiveMembers(time));

    public ClusterSettings Settings { get; }

    public ClusterEntities Entities { get; }

    /// <summary>Null outside Kubernetes.</summary>
    public INodeObjects? Nodes { get; }

    /// <summary>Raising it triggers reconciliation.</summary>
    public ChangeSignal Changed { get; }

    public TimeProvider Time { get; }

    public Membership.State Members => Entities.Membership.State;

    public UnresponsiveMembers Unresponsive { get; }

    public ClusterInterfaces Interfaces { get; set; } = new([]);

    /// <summary>Each node's <see cref="NodeLeaseRecord.HostPorts"/>.</summary>
    public IReadOnlyDictionary<NodeName, ImmutableArray<PodHostPort>?> HostPorts { get; set; } =
        ImmutableDictionary<NodeName, ImmutableArray<PodHostPort>?>.Empty;

    /// <summary>The values of each of the nodes' <see cref="NodeLeaseRecord.Counters"/>, by its name.</summary>
    public ILookup<string, (NodeName Node, int Value)> Counters { get; internal set; } = Array.Empty<(NodeName, int)>().ToLookup(_ => "");

    /// <summary>Why the store rejected this round's events. It blocks all controllers, so it is kept apart from the other errors.</summary>
    internal string? StoreFault { get; private set; }

    internal IEnumerable<IRangeOwner> RangeOwners { get; set; } = [];

    internal ImmutableArray<string> Faults => [.. _faults];

    public static TimeSpan? MinDelay(TimeSpan? a, TimeSpan? b) => a is null || b < a ? b ?? a : a;

    /// <summary>Shows a fault in <c>fabric status</c> until the next round.</summary>
    public void ReportFault(string fault) => _faults.Add(fault);

    /// <summary>Loads a stream that only leaders write, once per term.</summary>
    /// <returns>Null if it has been read; else when to try again.</returns>
    public async Task<TimeSpan?> LoadAsync(ClusterEntity entity, CancellationToken cancellationToken)
    {
        var retry = _loaded.Contains(entity.Id) ? null : RetryIfFailed(await entity.RefreshAsync(cancellationToken));
        if (retry is null)
            _loaded.Add(entity.Id);
        return retry;
    }

    /// <summary>Executes commands in order and in few commits, on a loaded stream that only leaders write.</summary>
    /// <remarks>If all are rejected or change nothing, the store is not contacted.</remarks>
    /// <returns>Each command's reply or rejection. If the store fails, the later results are missing, the failure is reported, and a delay returned.</returns>
    public async Task<(List<AskResult> Results, TimeSpan? Retry)> AskAllAsync<TState>(
        ClusterStream<TState> stream, List<BatchedCommand> commands, CancellationToken cancellationToken)
        where TState : class
    {
        var (entity, results, now) = (Entities.Get(stream), new List<AskResult>(commands.Count), Time.GetUtcNow());
        while (results.Count < commands.Count)
        {
            var decision = stream.Entity.Decide(entity.State, commands[results.Count].Command, now);
            if (decision is not Decision.Accepted { Events.IsEmpty: false })
            {
                results.Add(CommandBatch.ResultOf(decision));
                continue;
            }
            var result = await entity.AskAsync(new CommandBatch([.. commands.Skip(results.Count).Take(CommandBatch.MaxCommands)]), cancellationToken);
            if (result is not AskResult.Replied { Reply: CommandBatch.Reply reply })
                return (results, ReportAndRequeue(result));
            results.AddRange(reply.Results);
        }
        return (results, null);
    }

    /// <returns>Null if the command succeeded. Otherwise the failure is reported, and the retry delay returned.</returns>
    public TimeSpan? RetryIfFailed(AskResult result) => result is AskResult.Replied ? null : ReportAndRequeue(result);

    /// <summary>Reports a failed command, and returns the retry delay.</summary>
    public TimeSpan ReportAndRequeue(AskResult result)
    {
        if (result is AskResult.Unavailable { IsStoreFault: true } fault)
        {
            StoreFault = fault.Reason;
            return RetryAfter;
        }
        ReportFault(result switch
        {
            AskResult.Rejected rejected => rejected.Reason.Message,
            AskResult.Unavailable unavailable => unavailable.Reason,
            _ => throw new InvariantBrokenException($"unexpected answer {result}"),
        });
        return result is AskResult.Rejected ? SlowRetryAfter : RetryAfter;
    }

    internal void BeginRound()
    {
        _faults.Clear();
        StoreFault = null;
    }
}
