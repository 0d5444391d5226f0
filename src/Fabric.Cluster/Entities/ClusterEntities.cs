using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>
/// Hosts the cluster's entities as persistent actors, with the cluster store as their journal. Any agent may host them, because the store's compare-and-set
/// serializes concurrent writers of a stream.
/// </summary>
/// <remarks>Used on the event loop. An actor starts with its first command, and is passivated when idle.</remarks>
public sealed class ClusterEntities : IAsyncDisposable
{
    /// <summary>The name of the supervisor of the cluster singletons, which run on the leader.</summary>
    public const string Singletons = "singletons";

    /// <summary>The name of the supervisor of the actors that execute operators' commands and this node's own requests, on any agent.</summary>
    public const string Operations = "operations";

    /// <summary>A command fails after this many appends whose outcome is unknown, such as timeouts.</summary>
    private const int MaxUnknownOutcomes = 10;

    private readonly EntityHost _host;
    private readonly IClusterStore _store;
    private readonly string _cluster;
    private readonly int _keepEvents;
    private readonly Func<bool> _mayRetry;
    private readonly NodeEventOrigins _origins;
    private readonly bool _refreshFirst;
    private readonly List<ClusterEntity> _shared;
    private readonly Dictionary<string, ClusterEntity> _features = new(StringComparer.Ordinal);
    private readonly SortedDictionary<PersistenceId, ClusterEntity<VtepMesh.State>> _meshes = [];

    /// <param name="agentHost">The host of this agent's entities. The new actors share its actor system.</param>
    /// <param name="supervisor"><see cref="Singletons"/> or <see cref="Operations"/>.</param>
    /// <param name="cluster">The CLUSTER part of the stream ids, as in <c>podcidr/CLUSTER</c>.</param>
    /// <param name="writer">
    /// This node. The commit ids contain its uid, because incarnations (agent starts) are counted per uid: a reinstalled machine has the same name, and its
    /// incarnations start again.
    /// </param>
    /// <param name="mayRetry">Called after a write conflict: whether this agent may retry the command. Null always retries.</param>
    public ClusterEntities(EntityHost agentHost, string supervisor, IClusterStore store, string cluster, ClusterStreamSettings settings,
        NodeRef writer, long incarnation, Func<bool>? mayRetry = null)
    {
        (_store, _cluster, _keepEvents, _mayRetry) = (store, cluster, settings.KeepEvents, mayRetry ?? (static () => true));
        var options = new HostOptions
        {
            Writer = $"{writer.Node}/{writer.Uid}",
            Incarnation = incarnation,
            SnapshotEvery = settings.SnapshotEvery,
            MaxUnknownOutcomes = MaxUnknownOutcomes,
        };
        _host = agentHost.StartSecondary(supervisor, settings.Catalog, options);
        // Other agents read a stream's new events before each command. The leader need not, because it watches the streams.
        _refreshFirst = supervisor != Singletons;
        Membership = new(_host, Fabric.Cluster.Membership.Id(cluster), _refreshFirst, new Membership().Initial);
        PodCidr = new(_host, Fabric.Cluster.PodCidr.Id(cluster), _refreshFirst, new PodCidr().Initial);
        _shared = [Membership, PodCidr];
        _origins = new NodeEventOrigins(() => Membership.State);
        Register(new Membership(), members => members.EventLevel, _ => Membership);
        Register(new PodCidr(), _ => Membership.State.EventLevel, _ => PodCidr);
        Register(new VtepMesh(), _ => Membership.State.EventLevel, Mesh);
    }

    public ClusterEntity<Membership.State> Membership { get; }

    public ClusterEntity<PodCidr.State> PodCidr { get; }

    /// <summary>Called for each event that these actors have written.</summary>
    internal event Action<PersistenceId, IEvent>? EventWritten;

    /// <summary>The entities in use whose streams any agent may write.</summary>
    public IEnumerable<ClusterEntity> Shared => [.. _shared, .. _meshes.Values];

    /// <summary>All entities in use.</summary>
    public IEnumerable<ClusterEntity> All => Shared.Union(_features.Values.Where(entity => entity.IsUsed));

    /// <summary>The entity of a feature's stream.</summary>
    public ClusterEntity<TState> Get<TState>(ClusterStream<TState> stream)
        where TState : class
    {
        if (_features.TryGetValue(stream.Entity.Kind, out var existing))
            return (ClusterEntity<TState>)existing;
        var entity = new ClusterEntity<TState>(_host, stream.Id(_cluster), _refreshFirst, stream.Entity.Initial);
        Register(stream.Entity, _ => Membership.State.EventLevel, _ => entity);
        _features.Add(stream.Entity.Kind, entity);
        if (stream.IsShared)
            _shared.Add(entity);
        return entity;
    }

    /// <param name="id">The persistence id of a <see cref="VtepMesh"/>.</param>
    public ClusterEntity<VtepMesh.State> Mesh(PersistenceId id)
    {
        if (!_meshes.TryGetValue(id, out var mesh))
            _meshes[id] = mesh = new(_host, id, _refreshFirst, new VtepMesh().Initial);
        return mesh;
    }

    /// <summary>Drops the cached state of a deleted mesh.</summary>
    public void EvictMesh(PersistenceId mesh) => _meshes.Remove(mesh);

    /// <summary>Stops the actors, and returns when the last one has stopped.</summary>
    public async ValueTask DisposeAsync() => await _host.StopAsync();

    /// <param name="eventLevel">Returns the format version in which the entity's events may be written, which rises when an upgrade is finalized.</param>
    private void Register<TState>(IEntity<TState> entity, Func<TState, int> eventLevel, Func<PersistenceId, ClusterEntity<TState>> find)
        where TState : class => _host.Register(entity, _store, new SharedStream<TState>
        {
            KeepEvents = _keepEvents,
            MayRetry = _mayRetry,
            Origins = _origins,
            OnWritten = (id, e) => EventWritten?.Invoke(id, e),
            EventLevel = eventLevel,
            OnStateChanged = (id, state, sequenceNr) => find(id).SetState(state, sequenceNr),
        });
}
