using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Remoting;

namespace Fabric.Bench;

/// <summary>The nodes of a large cluster that have no real agent.</summary>
/// <remarks>
/// Each renews its node's lease, and 93 renew a member slot. Two cores can't run an actor system for each. So five are control members, and as many are clients
/// as one member has. These clients subscribe to the real member for themselves. They also report and subscribe to the leader for all other members.
/// </remarks>
internal sealed class StandIns(ClusterLayout layout, IPAddress address, ClusterStoreUri.Kubernetes store, ImmutableDictionary<string, Address> realMembers)
    : IAsyncDisposable
{
    public const string ClusterName = "default";

    public const int Slots = 100;

    private const int ControlSlots = 7, SetsPerRequest = 1000;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1), ReportEvery = TimeSpan.FromSeconds(5);

    private readonly List<StandInAgent> _members = [], _clients = [];

    /// <summary>The API server shares its processors with everything else, and more writes at once would only time out.</summary>
    private readonly SemaphoreSlim _writers = new(4);

    private readonly ConcurrentDictionary<CancellationTokenSource, Address> _served = [];
    private volatile Address? _leader;
    private int _subscriptions;

    /// <summary>Whether all subscriptions are accepted.</summary>
    public bool AreServed => _served.Count(s => !s.Key.IsCancellationRequested) == Volatile.Read(ref _subscriptions);

    /// <summary>Null while no real member is the leader.</summary>
    public Address? Leader => _leader;

    public IEnumerable<Address> MemberAddresses => _members[0].Cluster.Status.Members;

    /// <summary>Takes the remaining member slots, and connects the clients.</summary>
    public async Task JoinAsync()
    {
        for (var i = realMembers.Count; i < ControlSlots; i++)
        {
            _members.Add(await StandInAgent.StartAsync(ClusterLayout.NodeName(_members.Count), address, store, () => _leader));
            await Waiting.UntilAsync(() => _members[^1].Cluster.Status.IsUp, "a stand-in is a member");
        }
        _members[0].Run(FollowLeaderAsync);
        await Task.WhenAll(Enumerable.Range(ControlSlots, Slots - ControlSlots).Select(TakeSlotAsync));
        for (var i = 0; i < Math.Max(1, layout.Nodes / Slots - 1); i++)
            _clients.Add(await StandInAgent.StartAsync(ClusterLayout.NodeName(layout.Nodes - 1 - i), address, store, () => _leader));
        await Waiting.UntilAsync(() => _clients.TrueForAll(client => client.Cluster.IsConnectedClient), "the stand-ins are connected as clients");
        foreach (var (index, client) in _clients.Index())
            client.Run(token => ReportAsync(client, [.. NodesOf(index).Select(ClusterLayout.NodeName)], token));
    }

    /// <summary>Writes all nodes' leases at once, and renews them from then on.</summary>
    public void AddNodes()
    {
        StandInAgent[] all = [.. _clients, .. _members];
        foreach (var node in Enumerable.Range(0, layout.Nodes))
            all[node % all.Length].Run(token => KeepLeaseAsync(all[node % all.Length].Store, node, token));
    }

    /// <summary>Subscribes to the sets that the nodes' policies name.</summary>
    public void Subscribe(Address member)
    {
        foreach (var (index, client) in _clients.Index())
            Subscribe(client, () => member, layout.SetsOf(index * Slots), "");
        for (var slot = realMembers.Count; slot < Slots; slot++)
        {
            var nodes = Enumerable.Range(0, layout.Nodes).Where(node => node % Slots == slot);
            Subscribe(_clients[slot % _clients.Count], () => _leader, nodes.SelectMany(layout.SetsOf), "for=all&");
        }
    }

    /// <summary>One more subscription of a client, as when a pod starts on its node.</summary>
    public void SubscribeForNewPod(Address member, int node) => Subscribe(_clients[node % _clients.Count], () => member, layout.SetsOf(node).Take(1), "");

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Concat(_members).Select(agent => agent.DisposeAsync().AsTask()));
        _writers.Dispose();
    }

    private IEnumerable<int> NodesOf(int client) => Enumerable.Range(0, layout.Nodes).Where(node => node % _clients.Count == client);

    private async Task FollowLeaderAsync(CancellationToken cancellationToken)
    {
        for (; ; await Task.Delay(RetryAfter, cancellationToken))
        {
            try
            {
                await foreach (var changes in _members[0].Store.WatchLeasesAsync(SingletonLeaseRecord.LeaseName, cancellationToken))
                {
                    if (changes.Changes is [{ Lease: { } lease }] && SingletonLeaseRecord.TryDecode(lease.Value.Span) is { } holder)
                        await ChangeLeaderAsync(realMembers.GetValueOrDefault(holder.Node.Value));
                }
            }
            catch (JournalException)
            {
                // The API server restarts.
            }
        }
    }

    /// <summary>Real members leave the former leader even sooner, when Akka finds it unreachable.</summary>
    private async Task ChangeLeaderAsync(Address? leader)
    {
        if (leader != _leader)
            await Task.WhenAll(_served.Where(s => s.Value == _leader).Select(s => s.Key.CancelAsync()));
        _leader = leader;
    }

    private async Task TakeSlotAsync(int number)
    {
        var holder = _members[number % _members.Count];
        var record = new SlotRecord(ClusterLayout.NodeName(number), "stand-in") { HasLongLease = true };
        var slot = new MemberSlotLease(holder.Store, number, 0, record, new AgentClusterOptions("", new(address, 0)).LeaseDuration, TimeProvider.System);
        await slot.WriteAsync(CancellationToken.None);
        holder.Run(async token =>
        {
            for (var wait = slot.NextWriteDelay * number / Slots; ; wait = slot.NextWriteDelay + RetryAfter)
            {
                await Task.Delay(wait, token);
                await slot.WriteAsync(token);
            }
        });
    }

    private async Task ReportAsync(StandInAgent client, ImmutableArray<string> nodes, CancellationToken cancellationToken)
    {
        for (; ; await Task.Delay(ReportEvery, cancellationToken))
        {
            foreach (var member in realMembers.Values)
                client.Cluster.Status.System?.ActorSelection($"{member}/user/{ClientsActor.Name}").Tell(new ConnectedClients(nodes), SenderOf(client));
        }

        static IActorRef SenderOf(StandInAgent client) => ((ExtendedActorSystem)client.Cluster.Status.System!).Guardian;
    }

    private async Task KeepLeaseAsync(IClusterStore leases, int node, CancellationToken cancellationToken)
    {
        var (name, vtep) = (new NodeName(ClusterLayout.NodeName(node)), IpAddress.Parse(ClusterLayout.NodeAddress(node)));
        var record = new NodeLeaseRecord(name, ClusterLayout.Uid(0, node), 1, [vtep], [vtep], "0.1.0", ClusterEvents.Catalog.Level, NodeLeaseState.Up,
            ClusterObjects.NodeUid(node)).Encode();
        var interval = ReachableAgents.LeaseDuration / 3;
        for (var (version, wait) = (0L, interval * (1 + (double)node / layout.Nodes)); ;)
        {
            await _writers.WaitAsync(cancellationToken);
            var outcome = await leases.PutLeaseAsync(NodeLeaseRecord.LeaseName(name), record, ReachableAgents.LeaseDuration, version, cancellationToken);
            _writers.Release();
            version = outcome switch
            {
                LeaseOutcome.Done done => done.Version,
                LeaseOutcome.Conflict conflict => conflict.Current?.Version ?? 0,
                _ => version,
            };
            await Task.Delay(outcome is LeaseOutcome.Done ? wait : RetryAfter, cancellationToken);
            wait = outcome is LeaseOutcome.Done ? interval : wait;
        }
    }

    private void Subscribe(StandInAgent from, Func<Address?> to, IEnumerable<string> sets, string scope)
    {
        foreach (var chunk in sets.Distinct().Chunk(SetsPerRequest))
        {
            var question = $"{PolicyPaths.PolicyPeers}?{scope}{string.Join('&', chunk.Select(set => $"set={Uri.EscapeDataString(set)}"))}";
            Interlocked.Increment(ref _subscriptions);
            from.Run(async token =>
            {
                for (; ; await Task.Delay(RetryAfter, token))
                    await FollowAsync(from, to(), question, token);
            });
        }
    }

    private async Task FollowAsync(StandInAgent from, Address? to, string question, CancellationToken cancellationToken)
    {
        if (to is null || from.Cluster.Status.System is not { } system)
            return;
        var request = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            await RemoteRequest.SendAsync(system, to, question, status => _ = status == 200 && _served.TryAdd(request, to), Stream.Null, request.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The agent was stopped, or is no longer the leader.
        }
        _served.TryRemove(request, out _);
    }
}
