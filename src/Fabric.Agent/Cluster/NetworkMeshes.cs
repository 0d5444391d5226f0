using System.Runtime.ExceptionServices;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>
/// Follows the mesh (the tunnel endpoints) of each virtual network that this node is in. If one is routed, it follows all other routed networks too.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class NetworkMeshes(NodeParameters node, IEntityHost host, NodeFold fold, NetworksFollower known, FollowContext context)
{
    private readonly Dictionary<PersistenceId, (MeshFollower Follower, CancellationTokenSource End, Task Run)> _running = [];
    private readonly AsyncSignal _wake = new();
    private Exception? _failure;
    private object? _seen;

    /// <summary>Why this version can't read some meshes further.</summary>
    public IEnumerable<string> Stalls => _running.Values.Select(r => r.Follower.Stall).OfType<string>();

    /// <summary>Whether <see cref="MeshFollower.IsApplied"/> is true for every virtual network whose pods this node's pods reach.</summary>
    public bool AreCarriedOut => (known.State is not null || !fold.State.Networks.Values.Any(n => n.IsRouted))
        && Wanted().Keys.All(id => _running.TryGetValue(id, out var running) && running.Follower.IsApplied);

    /// <summary>The other networks that the cluster's router connects to this node's networks; none if the node is in no routed network.</summary>
    public static IEnumerable<VirtualNetworks.Network> RoutedTo(NodeState state, VirtualNetworks.State known) =>
        state.Networks.Values.Any(n => n.IsRouted) ? known.Networks.Values.Where(n => n.IsRouted && !state.Networks.ContainsKey(n.Name)) : [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _seen = fold.State.Networks;
        fold.Changed += OnFolded;
        known.Changed += _wake.Set;
        try
        {
            while (true)
            {
                await FollowAsync(cancellationToken);
                await _wake.WaitAsync(cancellationToken);
                if (_failure is { } failure)
                    ExceptionDispatchInfo.Throw(failure);
            }
        }
        finally
        {
            fold.Changed -= OnFolded;
            known.Changed -= _wake.Set;
            foreach (var id in _running.Keys.ToList())
                await EndAsync(id);
        }
    }

    // State is immutable, so the same object means the same content.
    private void OnFolded()
    {
        if (ReferenceEquals(_seen, fold.State.Networks))
            return;
        _seen = fold.State.Networks;
        _wake.Set();
    }

    private Dictionary<PersistenceId, FollowedNetwork> Wanted() => fold.State.Networks.Values
        .Select(n => new FollowedNetwork(n.Network, n.Vni, n.IsRouted))
        .Concat(known.State is { } all ? RoutedTo(fold.State, all).Select(n => new FollowedNetwork(n.Name, n.Vni, IsRouted: true)) : [])
        .ToDictionary(n => VtepMesh.Id(n.Network, n.Vni));

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        var wanted = Wanted();
        foreach (var id in _running.Keys.Where(id => !wanted.ContainsKey(id)).ToList())
        {
            await EndAsync(id);
            context.Contact.Forget(id.ToString());
            context.Replicas.Checkpoints.Delete(id);
        }
        foreach (var (id, network) in wanted)
        {
            if (_running.TryGetValue(id, out var existing) && existing.Follower.Joined == network)
                continue;
            if (existing.Run is not null)
                await EndAsync(id);
            var follower = new MeshFollower(node, host, fold, network);
            var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            _running[id] = (follower, end, GuardAsync(follower.RunAsync(context, end.Token), end.Token));
        }
    }

    private async Task EndAsync(PersistenceId id)
    {
        _running.Remove(id, out var running);
        running.End.Cancel();
        await running.Run;
        running.End.Dispose();
    }

    private async Task GuardAsync(Task run, CancellationToken end)
    {
        try
        {
            await run;
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // This is how a cancelled follower ends.
        }
        catch (Exception e)
        {
            _failure ??= e;
            _wake.Set();
        }
    }
}
