using System.Collections.Immutable;
using System.Net;
using Akka.Event;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Remoting;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Remoting;

/// <summary>This agent's side of the Akka cluster through which the agents monitor and query each other.</summary>
/// <remarks>
/// Pod networking does not depend on it: any failure here is reported and retried. It runs off the event loop, with its own connection to the store. Any thread
/// may read it.
/// </remarks>
/// <param name="leaseAcquired">Completes when this agent holds the node's lease. It joins the Akka cluster only then.</param>
/// <param name="placement">Receives the agents that are eligible to run the singletons.</param>
/// <param name="reachable">Receives the agents that are reachable.</param>
/// <param name="changes">Raised when the result of <see cref="Read"/> changes.</param>
public sealed class AgentRemoting(NodeOptions options, IPEndPoint address, Task leaseAcquired, SingletonPlacement placement, ReachableAgents reachable,
    ChangeSignal changes, TimeProvider time, ILogger<AgentRemoting> log)
{
    private static readonly TimeSpan ReopenDelay = TimeSpan.FromSeconds(5);

    /// <summary>An agent joins within seconds, unless another agent's failure has to be detected first.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(45);

    /// <summary>
    /// All members must see that an agent leaves, which takes up to 8 s with 20 members. They can't while a dead member is not yet marked down. systemd and
    /// Kubernetes kill the agent after 30 s, and its shutdown has other steps too.
    /// </summary>
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long an aborted agent waits for remoting to stop. It does not wait for a graceful leave.</summary>
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromMilliseconds(700);

    /// <summary>After this time, an agent that has not joined since its start counts as cut off, like an agent that has lost contact.</summary>
    private static readonly TimeSpan FirstContactTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The time that an agent gets to rejoin with a new actor system, before lost contact is reported as a fault.</summary>
    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromSeconds(15);

    private readonly ContactTracker _contact = new(time);
    private readonly AssociationLog _associations = new(log, time);
    private volatile AgentCluster? _cluster;
    private volatile string? _lastError;

    /// <summary>Whether this agent reaches no other agent, or only a few of many, so that requests will go unanswered.</summary>
    public bool IsCutOff => _contact.LostFor is { } lost && (_contact.HadContact || lost > FirstContactTimeout);

    /// <summary>Whether this agent is an Akka cluster member, or about to join. Agents beyond the member limit connect as cluster clients.</summary>
    public bool IsMember => _cluster is { Status.IsClient: false };

    /// <summary>Whether this agent would become the leader if the present one failed.</summary>
    public bool IsSuccessorOf(NodeName leader) =>
        _cluster is { Status.IsUp: true } cluster && cluster.LeaderCandidates.FirstOrDefault(node => node != leader.Value) == options.NodeName.Value;

    public RemotingStatus Read()
    {
        var cluster = _cluster;
        return new RemotingStatus(address, cluster?.Status.Slot, cluster?.Status.IsUp == true, Fault(cluster), cluster?.Members ?? [])
        {
            WaitingToRejoin = cluster?.Status.Partitioned ?? [],
            Unreachable = cluster is null ? [] : UnreachableIn(cluster),
            IsReachable = _cluster?.IsReachable == true,
            Refusals = _cluster?.Counters.Refusals ?? ImmutableSortedDictionary<ConnectionRefusal, long>.Empty,
        };
    }

    /// <summary>Participates in the Akka cluster, and returns when this agent has left it.</summary>
    /// <param name="handler">Handles the other agents' requests.</param>
    /// <param name="leave">Triggers a graceful leave, which takes seconds.</param>
    /// <param name="cancellationToken">Stops it within a second.</param>
    public async Task RunAsync(IRemoteRequestHandler handler, CancellationToken leave, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(leave, cancellationToken);
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await ParticipateAsync(handler, stopping.Token, cancellationToken);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                _lastError = $"this agent can't join the other agents: {e.Message}";
                log.LogWarning("remoting: this agent can't join the Akka cluster, retrying: {Reason}", e.Message);
                changes.Raise();
            }
            try
            {
                await Task.Delay(ReopenDelay, time, stopping.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <summary>Sends a request to another agent, and copies its response.</summary>
    /// <param name="underlay">
    /// The node's underlay address; null if unknown. A cluster client is not a member, so it is contacted there, on the same port as this agent's.
    /// </param>
    /// <param name="onStatus">Called once before the first byte is written, with the HTTP status code.</param>
    /// <exception cref="IOException">The agent can't be contacted, or does not answer; the message is for the operator.</exception>
    public async Task QueryAsync(
        NodeName node, IPAddress? underlay, string request, Action<int> onStatus, Stream response, CancellationToken cancellationToken)
    {
        if (_cluster is not { Status: { System: { } system } status } cluster)
            throw new IOException($"this agent is not connected to other agents{((_cluster?.JoinFault ?? _lastError) is { } reason ? $": {reason}" : "")}");
        if (UnreachableIn(cluster).Contains(node.Value))
            throw new IOException($"node {node}'s agent does not answer {options.NodeName}; 'fabric members' shows whether other nodes reach it");
        // While member slots (leases to join the Akka cluster) are free, each running agent has one, so an agent without a slot is stopped.
        var isStopped = status.IsUp && cluster.Members.Length + status.NonMembers.Length < options.MemberSlots && !status.NonMembers.Contains(node.Value);
        var target = cluster.Members.FirstOrDefault(m => m.Node == node.Value)?.Address;
        if (target is null && !isStopped)
            target = status.AddressOf(node.Value) ?? (underlay is null ? null : AgentCluster.AddressOf(new IPEndPoint(underlay, address.Port)));
        if (target is null)
            throw new IOException($"node {node}'s agent is not in the cluster of agents; 'fabric members' shows its state");
        await RemoteRequest.SendAsync(system, target, request, onStatus, response, cancellationToken);
    }

    /// <summary>
    /// Sends a request to the leader. A cluster client sends it to a member instead, which relays its own data, so that no agent has to serve thousands of
    /// others.
    /// </summary>
    /// <param name="request">Builds the request. Its argument is whether the request goes to the leader.</param>
    /// <exception cref="IOException">No agent can be contacted, or the agent does not answer; the message is for the operator.</exception>
    public async Task QueryLeaderAsync(
        NodeName? leader, Func<bool, string> request, Action<int> onStatus, Stream response, CancellationToken cancellationToken)
    {
        if (_cluster is not { Status: { System: { } system } status } cluster)
            throw new IOException("this agent is not connected to other agents");
        var isMember = !status.IsClient;
        var target = isMember ? cluster.Members.FirstOrDefault(m => m.Node == leader?.Value)?.Address : cluster.Contacts.Current;
        if (target is null)
            throw new IOException("no leader is known; 'fabric members' shows the state of the agents");
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watching = isMember ? CancelWhenUnreachableAsync(cluster, leader!.Value, abort) : Task.CompletedTask;
        try
        {
            await RemoteRequest.SendAsync(system, target, request(isMember), OnStatus, response, abort.Token);
        }
        catch (IOException)
        {
            cluster.Contacts.RecordUnreachable(target);
            throw;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"node {leader}'s agent does not answer any more");
        }
        finally
        {
            await abort.CancelAsync();
            await watching;
        }

        void OnStatus(int code)
        {
            if (code == (int)HttpStatusCode.OK)
                cluster.Contacts.RecordSuccess();
            else
                cluster.Contacts.RecordRefusal(target);
            onStatus(code);
        }
    }

    /// <summary>Cancels a request when its target becomes unreachable. The Akka cluster detects that sooner than the waiting caller.</summary>
    private async Task CancelWhenUnreachableAsync(AgentCluster cluster, NodeName node, CancellationTokenSource abort)
    {
        try
        {
            while (true)
            {
                var seen = cluster.StatusChanged.Count;
                if (!cluster.Members.Any(m => m.Node == node.Value && !m.IsUnreachableFrom(options.NodeName.Value)))
                {
                    await abort.CancelAsync();
                    return;
                }
                await cluster.StatusChanged.WaitAsync(seen, abort.Token);
            }
        }
        catch (OperationCanceledException)
        {
            return;
        }
    }

    /// <param name="leave">Also cancelled by <paramref name="cancellationToken"/>.</param>
    private async Task ParticipateAsync(IRemoteRequestHandler handler, CancellationToken leave, CancellationToken cancellationToken)
    {
        await using var store = options.ClusterStore.Open(options.ClusterName, time);
        using var api = options.ClusterStore is ClusterStoreUri.Kubernetes kubernetes ? KubernetesApi.Open(kubernetes.Target, time) : null;
        ISharedRecord authority = api is null
            ? new AuthorityLease(store)
            : new AuthoritySecret(api, ((ClusterStoreUri.Kubernetes)options.ClusterStore).Target.Namespace);
        var certificates = await AgentCertificates.OpenAsync(
            authority, options.NodeName.Value, address.Address, new CertificateTimings(), time, log, leave);
        _lastError = null;
        // Agents know each other by node name. A reinstalled node that joined earlier would make its dead predecessor look reachable, and the leader
        // would not shorten the lease that it waits for.
        await leaseAcquired.WaitAsync(leave);
        var cluster = new AgentCluster(new AgentClusterOptions(options.NodeName.Value, address)
        {
            MemberSlots = options.MemberSlots,
            ConnectionLog = _associations,
            System = new ClusterSystemOptions
            {
                RequestHandler = handler,
                Log = Log,
            },
        }, store, certificates, time, log);
        using var scope = new CancellationTokenSource();
        _cluster = cluster;
        var work = TaskGroup.RunAsync([certificates.RunAsync(scope.Token), PublishStatusAsync(cluster, leave, scope.Token), cluster.RunAsync(leave)], scope);
        try
        {
            await work.WaitAsync(leave);
        }
        catch (OperationCanceledException) when (leave.IsCancellationRequested)
        {
            await Task.WhenAny(work, Task.Delay(LeaveTimeout, time, cancellationToken));
            await Task.WhenAny(work, Task.Delay(AbortTimeout, time, CancellationToken.None));
        }
        finally
        {
            await scope.CancelAsync();
            _cluster = null;
            if (!leave.IsCancellationRequested)
                placement.SetCandidates([]);
            reachable.Update(isSelfReachable: false, null);
            changes.Raise();
        }
    }

    private async Task PublishStatusAsync(AgentCluster cluster, CancellationToken leave, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = cluster.StatusChanged.Count;
            // A leaving agent eventually sees no candidates. It must not take that as its turn to become the leader.
            if (!leave.IsCancellationRequested || !cluster.LeaderCandidates.IsEmpty)
            {
                _contact.Update(HasContact(cluster));
                placement.SetCandidates(cluster.LeaderCandidates, cluster.IsConnectedClient);
                reachable.Update(cluster.IsReachable, cluster.ReachableNodes);
                changes.Raise();
            }
            await cluster.StatusChanged.WaitAsync(seen, cancellationToken);
        }
    }

    /// <summary>Whether this agent reaches the others. Being up is not enough: after a partition, it may be alone in a cluster they can't join.</summary>
    private static bool HasContact(AgentCluster cluster) => cluster.IsReachable && (cluster.ReachableNodes?.Count != 1 || cluster.Status.NonMembers.IsEmpty);

    private ImmutableArray<string> UnreachableIn(AgentCluster cluster) =>
        AgentObservation.DisconnectedFrom(options.NodeName.Value, [.. cluster.Members, .. cluster.Status.Partitioned]);

    /// <summary>Why there is no contact with other agents. An agent that is joining gets a grace period.</summary>
    private string? Fault(AgentCluster? cluster)
    {
        if (cluster is null)
            return _lastError;
        var (unreachable, status) = (UnreachableIn(cluster), cluster.Status);
        var isOverdue = _contact.LostFor >= (_contact.HadContact ? RejoinTimeout : JoinTimeout);
        // A single dead agent is a fault of its own node. An agent that is waiting to rejoin is running, so the path to it is broken.
        var isPartitioned = !unreachable.IsEmpty && (_contact.LostFor is not null || !status.Partitioned.IsEmpty);
        if (!isOverdue && !isPartitioned)
            return null;
        var missingNodes = unreachable.IsEmpty && status.IsUp ? status.NonMembers : unreachable;
        return RemotingFault.Describe(missingNodes, cluster.JoinFault, cluster.CertificateFault, address.Port);
    }

    /// <summary>Forwards Akka's log at debug level, because it reports even a peer's restart with a stack trace.</summary>
    private void Log(LogEvent e)
    {
        log.LogDebug("remoting: Akka {AkkaLevel}: {Event}", e.LogLevel(), e.Message);
        _associations.OnAkkaLog(e);
    }
}
