using System.Collections.Immutable;
using System.Net;
using Akka.Event;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Remoting;

namespace Fabric.Agent.Remoting;

/// <summary>This agent's part in the cluster of agents: one Akka cluster by which they see and ask each other.</summary>
/// <remarks>
/// Nothing that a pod needs depends on it: whatever fails here is reported, and tried again. It runs off the event loop, with a connection to the store
/// of its own. Any thread may read it.
/// </remarks>
/// <param name="placement">Is told which agents are fit to run the singletons.</param>
/// <param name="heard">Is told whose agents are heard of.</param>
/// <param name="changes">Is raised when <see cref="Read"/> would tell something new.</param>
public sealed class AgentRemoting(NodeOptions options, IPEndPoint address, SingletonPlacement placement, ReachableAgents heard, ChangeSignal changes,
    TimeProvider time, AgentLog log)
{
    private static readonly TimeSpan OpenAgainAfter = TimeSpan.FromSeconds(5);

    /// <summary>An agent joins within seconds, unless another one's death has to be noticed first.</summary>
    private static readonly TimeSpan JoinsTimeout = TimeSpan.FromSeconds(45);

    /// <summary>
    /// All members must have seen that one leaves: up to 8 s with 20 of them. They can't while a dead one is not judged. systemd and Kubernetes end the
    /// agent after 30 s, and it has more to do than this.
    /// </summary>
    private static readonly TimeSpan LeavesTimeout = TimeSpan.FromSeconds(15);

    /// <summary>An agent that can't go on does not wait for the others.</summary>
    private static readonly TimeSpan EndsTimeout = TimeSpan.FromMilliseconds(700);

    /// <summary>After that an agent that has not joined since its start is on its own, as others are that have lost the rest.</summary>
    private static readonly TimeSpan MeetsTimeout = TimeSpan.FromSeconds(10);

    /// <summary>One that has lost the others comes back in a new actor system, if it can.</summary>
    private static readonly TimeSpan ReturnsTimeout = TimeSpan.FromSeconds(15);

    private const int MaxNames = 10;

    private readonly Contact _contact = new(time);
    private readonly AssociationLog _associations = new(text => log.Info($"remoting: {text}"), time);
    private volatile AgentCluster? _cluster;
    private volatile string? _trouble;

    /// <summary>Whether no other agent is reached, or few of many: nobody will answer.</summary>
    public bool IsCutOff => _contact.LostFor is { } lost && (_contact.WasThere || lost > MeetsTimeout);

    public RemotingStatus Read()
    {
        var cluster = _cluster;
        return new RemotingStatus(address, cluster?.Status.Seat, cluster?.Status.IsUp == true, Fault(cluster), cluster?.Members ?? [])
        {
            IsHeard = _cluster?.IsHeard == true,
            Refusals = _cluster?.Counters.Refusals ?? ImmutableSortedDictionary<Refusal, long>.Empty,
        };
    }

    /// <summary>Takes part, and returns when this agent has left the others.</summary>
    /// <param name="answers">Answers the other agents' questions.</param>
    /// <param name="leave">Leaves in good order, which takes seconds.</param>
    /// <param name="cancellationToken">Ends it within a second.</param>
    public async Task RunAsync(IAnswers answers, CancellationToken leave, CancellationToken cancellationToken)
    {
        using var asked = CancellationTokenSource.CreateLinkedTokenSource(leave, cancellationToken);
        while (!asked.IsCancellationRequested)
        {
            try
            {
                await TakePartAsync(answers, asked.Token, cancellationToken);
            }
            catch (OperationCanceledException) when (asked.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                Report($"this agent can't join the others: {e.Message}");
            }
            try
            {
                await Task.Delay(OpenAgainAfter, time, asked.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <summary>Asks another agent, and copies its answer.</summary>
    /// <param name="underlay">
    /// The node's own address. An agent without a seat is no member, and is asked there at this agent's port; null if it is not known.
    /// </param>
    /// <param name="begin">Called once before the first byte is written, with the status as in HTTP.</param>
    /// <exception cref="IOException">It can't be asked, or does not answer; the message is for the operator.</exception>
    public async Task AskAsync(
        NodeName node, IPAddress? underlay, string question, Action<int> begin, Stream answer, CancellationToken cancellationToken)
    {
        if (_cluster is not { Status.System: { } system } cluster)
            throw new IOException($"this agent is not connected to the others{(_trouble is { } why ? $": {why}" : "")}");
        var other = cluster.Members.FirstOrDefault(m => m.Node == node.Value);
        if (other is { IsReachable: false })
            throw new IOException($"node {node}'s agent does not answer {string.Join(", ", other.UnreachableFrom)} either");
        var hasFreeSeats = cluster.Status.Seat is not null && cluster.Members.Length < options.ClusterSeats;
        var place = other?.Address ?? (underlay is null || hasFreeSeats ? null : AgentCluster.AddressOf(new IPEndPoint(underlay, address.Port)));
        if (place is null)
            throw new IOException($"node {node}'s agent is not in the cluster of agents; 'fabric members' shows which are");
        await RemoteAnswer.CopyAsync(system, place, question, begin, answer, cancellationToken);
    }

    /// <summary>
    /// Asks the agent with the singletons. An agent without a seat asks a member instead, which passes on what it knows, so that no agent has thousands of
    /// others to answer.
    /// </summary>
    /// <param name="question">Gets whether the agent with the singletons is asked.</param>
    /// <exception cref="IOException">Nobody can be asked, or the agent does not answer; the message is for the operator.</exception>
    public async Task AskForAllAsync(
        NodeName? holder, Func<bool, string> question, Action<int> begin, Stream answer, CancellationToken cancellationToken)
    {
        if (_cluster is not { Status: { System: { } system } status } cluster)
            throw new IOException("this agent is not connected to the others");
        var isMember = status.Seat is not null;
        var place = isMember ? cluster.Members.FirstOrDefault(m => m.Node == holder?.Value)?.Address
            : status.Members is { IsDefaultOrEmpty: false } members ? members[Random.Shared.Next(members.Length)]
            : null;
        if (place is null)
            throw new IOException("no agent is known to run the singletons");
        using var silent = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watching = isMember ? CancelWhenSilentAsync(cluster, holder!.Value, silent) : Task.CompletedTask;
        try
        {
            await RemoteAnswer.CopyAsync(system, place, question(isMember), begin, answer, silent.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"node {holder}'s agent does not answer any more");
        }
        finally
        {
            await silent.CancelAsync();
            await watching;
        }
    }

    /// <summary>The agents notice that one of them is silent before whoever waits for its next word does.</summary>
    private static async Task CancelWhenSilentAsync(AgentCluster cluster, NodeName node, CancellationTokenSource silent)
    {
        try
        {
            while (true)
            {
                var seen = cluster.StatusChanged.Count;
                if (!cluster.Members.Any(m => m.Node == node.Value && m.IsReachable))
                {
                    await silent.CancelAsync();
                    return;
                }
                await cluster.StatusChanged.WaitAsync(seen, silent.Token);
            }
        }
        catch (OperationCanceledException)
        {
            return;
        }
    }

    /// <param name="leave">Also cancelled by <paramref name="cancellationToken"/>.</param>
    private async Task TakePartAsync(IAnswers answers, CancellationToken leave, CancellationToken cancellationToken)
    {
        await using var store = options.ClusterStore.Open(options.ClusterName, time);
        using var api = options.ClusterStore is ClusterStoreUri.Kubernetes kubernetes ? KubernetesApi.Open(kubernetes.Place, time) : null;
        ISharedRecord authority = api is null
            ? new StoredAuthority(store)
            : new AuthoritySecret(api, ((ClusterStoreUri.Kubernetes)options.ClusterStore).Place.Namespace);
        var certificates = await AgentCertificates.OpenAsync(
            authority, options.NodeName.Value, address.Address, new CertificateTimes(), time, Report, leave);
        var cluster = new AgentCluster(new AgentClusterOptions(options.NodeName.Value, address)
        {
            Seats = options.ClusterSeats,
            Associations = _associations,
            System = new ClusterSystemOptions
            {
                Answers = answers,
                Log = Log,
            },
        }, store, certificates, time, Report);
        using var term = new CancellationTokenSource();
        _trouble = null;
        _cluster = cluster;
        var work = TaskGroup.RunAsync([certificates.RunAsync(term.Token), ForwardAsync(cluster, leave, term.Token), cluster.RunAsync(leave)], term);
        try
        {
            await work.WaitAsync(leave);
        }
        catch (OperationCanceledException) when (leave.IsCancellationRequested)
        {
            await Task.WhenAny(work, Task.Delay(LeavesTimeout, time, cancellationToken));
            await Task.WhenAny(work, Task.Delay(EndsTimeout, time, CancellationToken.None));
        }
        finally
        {
            await term.CancelAsync();
            _cluster = null;
            if (!leave.IsCancellationRequested)
                placement.Propose([]);
            heard.Hear(isHeardHere: false, null);
            changes.Raise();
        }
    }

    private async Task ForwardAsync(AgentCluster cluster, CancellationToken leave, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = cluster.StatusChanged.Count;
            // One that leaves sees nobody at last. It must not take that for its turn.
            if (!leave.IsCancellationRequested || !cluster.Candidates.IsEmpty)
            {
                if (cluster.Status.IsUp)
                    _trouble = null;
                _contact.Note(HasContact(cluster));
                placement.Propose(cluster.Candidates);
                heard.Hear(cluster.IsHeard, cluster.Heard);
                changes.Raise();
            }
            await cluster.StatusChanged.WaitAsync(seen, cancellationToken);
        }
    }

    /// <summary>After a cut one agent may be up all by itself, and the others can't join it.</summary>
    private static bool HasContact(AgentCluster cluster) => cluster.IsHeard && (cluster.Members.Length != 1 || cluster.Status.Apart.IsEmpty);

    /// <summary>Why there is no contact with the others, once it should be there.</summary>
    private string? Fault(AgentCluster? cluster)
    {
        if (cluster is null)
            return _trouble;
        if (_contact.LostFor is not { } lost)
            return null;
        string[] silent = [.. cluster.Members.Where(m => !m.IsReachable).Select(m => m.Node)];
        if (silent.Length == 0 && lost < (_contact.WasThere ? ReturnsTimeout : JoinsTimeout))
            return null;
        var what = silent.Length > 0 ? $"no answer from {Names(silent)}"
            : cluster.Status.IsUp ? $"no connection between this agent and {Names([.. cluster.Status.Apart])}"
            : $"this agent has not joined the others{(_trouble is { } why ? $": {why}" : "")}";
        return $"{what}. TCP port {address.Port} must be open between the nodes";
    }

    private static string Names(string[] nodes) =>
        $"{string.Join(", ", nodes.Take(MaxNames))}{(nodes.Length > MaxNames ? $" and {nodes.Length - MaxNames} more" : "")}";

    private void Report(string what)
    {
        _trouble = what;
        log.Info($"remoting: {what}");
        changes.Raise();
    }

    /// <summary>Akka's own log also tells of peers that restart, with their stack: it is for whoever looks for a fault of Akka's.</summary>
    private void Log(LogEvent e)
    {
        log.Debug($"remoting: {e.LogLevel()} {e.Message}");
        _associations.Note(e);
    }
}
