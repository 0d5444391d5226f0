using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests;

/// <summary>How many messages a node's tunnels get when its mesh changes.</summary>
public sealed class MeshFollowerTests
{
    private const int Peers = 50;

    private static readonly PersistenceId s_mesh = VtepMesh.Id(VtepMesh.DefaultNetwork);

    [Fact]
    public void A_mesh_change_is_sent_only_to_the_affected_tunnels() => Run(async (host, mesh, time) =>
    {
        await SyncAsync(mesh, Enumerable.Range(1, Peers));
        await Until(() => host.Open.Count == Peers, time);
        Assert.Equal(Peers, host.Told.Count);

        host.Told.Clear();
        for (var next = Peers + 1; next <= Peers + 5; next++)
            await SyncAsync(mesh, Enumerable.Range(1, next));
        await SyncAsync(mesh, Enumerable.Range(3, Peers + 3));
        await Until(() => host.Open.Count == Peers + 3, time);
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        Assert.Equal(["tunnel/node-1", "tunnel/node-2", "tunnel/node-51", "tunnel/node-52", "tunnel/node-53", "tunnel/node-54", "tunnel/node-55"],
            host.Told.Select(id => id.ToString()).Order(StringComparer.Ordinal));
    });

    [Fact]
    public void A_command_is_resent_only_to_a_tunnel_that_has_not_applied_it() => Run(async (host, mesh, time) =>
    {
        host.Deaf = Tunnel.Id(new NodeName("node-7"));
        await SyncAsync(mesh, Enumerable.Range(1, Peers));
        await Until(() => host.Open.Count == Peers - 1, time);
        host.Told.Clear();
        await Task.Delay(TimeSpan.FromSeconds(9), time);
        Assert.Equal("tunnel/node-7", Assert.Single(host.Told.Distinct()).ToString());
        host.Deaf = null;
        await Until(() => host.Open.Count == Peers, time);
    });

    [Fact]
    public void A_new_node_gives_its_reconcilers_all_tunnels_at_once() => Run(async (host, _, time) =>
    {
        await Until(() => host.Open.Count == 600, time);
        await Task.Delay(TimeSpan.FromMinutes(1), time);

        Assert.Equal((600, 1), (host.Told.Count, host.Changes));
    }, existingPeers: 600);

    private static async Task SyncAsync(ClusterEntity mesh, IEnumerable<int> nodes)
    {
        var members = nodes.Select(i => new MeshMember(new NodeName($"node-{i}"), $"uid-{i}", MemberState.Up, "",
            [IpAddress.V4(0x0a5a0000u + (uint)i)], [new Cidr(IpAddress.V4(0x0af40000u + ((uint)i << 8)), 24)]));
        for (var isComplete = false; !isComplete;)
        {
            var answer = Assert.IsType<AskResult.Replied>(await mesh.AskAsync(new VtepMesh.Command.Sync([.. members], 0), default));
            isComplete = Assert.IsType<VtepMesh.Reply.Synced>(answer.Reply).Complete;
        }
    }

    private static async Task Until(Func<bool> isTrue, TimeProvider time)
    {
        while (!isTrue())
            await Task.Delay(TimeSpan.FromMilliseconds(100), time);
    }

    private static void Run(Func<Tunnels, ClusterEntity, SimulatedTime, Task> act, int existingPeers = 0) => SimulatedLoop.Run(async time =>
    {
        var (store, journal) = (new MemoryClusterStore(), new MemoryJournal());
        var node = SampleOptions.Parameters("node-0");
        var loggers = NullLoggerFactory.Instance;
        var fold = new NodeProjection(journal, NodeEvents.Catalog, new HlcClock(time, default));
        var host = new Tunnels(journal, fold, time);
        fold.Changed += host.Published;
        var mesh = ClusterActors.Start(store, time, "node-1").Mesh(s_mesh);
        await mesh.AskAsync(new VtepMesh.Command.Open(VtepMesh.DefaultNetwork, new Vni(1), OverlayKind.Vxlan, 4789), default);
        await SyncAsync(mesh, Enumerable.Range(1, existingPeers));
        var follower = new MeshFollower(node, host, fold);
        var queues = new WorkQueues(time);
        var replicas = new ClusterReplicas(store, new MemoryCheckpoints(),
            new ReplicaSettings(new NodeRef(node.Options.NodeName, node.NodeUid), 1, "memory", node.Streams.Catalog, NullLogger.Instance), queues, default);
        var context = new FollowContext(
            store, replicas, node.Streams.Catalog, fold, new ClusterEventCopies(host, fold, loggers.CreateLogger<ClusterEventCopies>()),
            new StoreConnectivity(time, loggers.CreateLogger<StoreConnectivity>()), queues, loggers.CreateLogger<StreamFollower>());
        using var ending = new CancellationTokenSource();
        Task[] work = [fold.RunAsync(ending.Token), follower.RunAsync(context, ending.Token)];
        await act(host, mesh, time);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));
    });

    /// <summary>Tunnels that write to the journal what they are told, and note who was told.</summary>
    private sealed class Tunnels(MemoryJournal journal, NodeProjection fold, TimeProvider time) : IEntityHost
    {
        private readonly Dictionary<PersistenceId, long> _heads = [];
        private readonly HashSet<object> _published = [];

        public List<PersistenceId> Told { get; } = [];

        public ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> Open => fold.State.Tunnels;

        /// <summary>A tunnel whose commands are lost.</summary>
        public PersistenceId? Deaf { get; set; }

        /// <summary>How often the reconcilers were woken with other tunnels.</summary>
        public int Changes => _published.Count;

        public Task<AskResult> AskAsync(PersistenceId to, ICommand command, AskContext context)
        {
            if (command is Tunnel.Command)
                Tell(to, command, context.Correlation);
            return AnswerAsync();

            async Task<AskResult> AnswerAsync()
            {
                await Task.Delay(TimeSpan.FromMilliseconds(1), time);
                return new AskResult.Replied(null);
            }
        }

        public void Published()
        {
            if (!Open.IsEmpty)
                _published.Add(Open);
        }

        public void Tell(PersistenceId to, ICommand command, CorrelationId correlation, Causation? causation = null)
        {
            Told.Add(to);
            if (to == Deaf)
                return;
            IEvent e = command is Tunnel.Command.Open open
                ? open.Desired
                : new TunnelEvent.TunnelClosed(((Tunnel.Command.Close)command).Peer, ((Tunnel.Command.Close)command).Reason, null);
            var head = _heads.GetValueOrDefault(to);
            _heads[to] = head + 1;
            var envelope = new EventEnvelope
            {
                Stream = to, SequenceNr = head + 1, CommitId = new CommitId("node-0", 1, Told.Count), Hlc = new Hlc(Told.Count, 0),
                WallTime = time.GetUtcNow(), Manifest = NodeEvents.Catalog.ManifestOf(e), Correlation = correlation, Crc32C = 0,
                Payload = NodeEvents.Catalog.Encode(e), Event = e,
            };
            Assert.True(journal.AppendAsync(new Append(to, head, [envelope.WithChecksum()], Durability.Process, []), default).IsCompletedSuccessfully);
        }

        public void Activate(PersistenceId id) => throw new NotSupportedException();
    }
}
