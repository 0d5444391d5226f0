using System.Collections.Immutable;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Microsoft.Extensions.Logging;

namespace Fabric.Encryption.Agent;

/// <summary>Creates this node's WireGuard keys, and deletes each when no peer uses it any more.</summary>
/// <remarks>
/// Handshakes show whether a key is in use: the kernel repeats them even while the peer's agent is down. So such a peer is not cut off, and a dead node does
/// not delay the deletion. Lives on the event loop.
/// </remarks>
internal sealed class KeyRing(
    NodeParameters node, NodeProjection projection, IWireGuard wireGuard, IKeyStore store, HandshakeTracker handshakes, TimeProvider time, ILogger<KeyRing> log)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(15);

    private long? _obsoleteSince;
    private long _failedAt;

    /// <summary>This node's keys, oldest first.</summary>
    public ImmutableArray<OwnKey> Keys { get; private set; } = [];

    /// <summary>Why a key could not be created or deleted; null if nothing failed.</summary>
    public string? Fault { get; private set; }

    /// <summary>The time since this run of the agent saw that the cluster lists the oldest key as obsolete.</summary>
    public TimeSpan ObsoleteDuration => _obsoleteSince is { } since ? time.GetElapsedTime(since) : TimeSpan.Zero;

    /// <exception cref="AgentException">The keys can't be read.</exception>
    public void Load()
    {
        try
        {
            Keys = store.Load();
            if (!Keys.IsEmpty && MayBeClone())
            {
                log.LogWarning("the state directory was last used under another node name or address, so this node creates a new WireGuard key");
                Save([]);
            }
        }
        catch (IOException e)
        {
            throw new AgentException($"the WireGuard keys can't be read: {e.Message}", e);
        }
    }

    /// <param name="cluster">Null while the cluster store has not been read.</param>
    public async Task UpdateAsync(EncryptionMode mode, ClusterKeys.State? cluster, CancellationToken cancellationToken)
    {
        var entry = cluster?.Find(node.Options.NodeName, node.NodeUid);
        var obsolete = cluster is null ? [] : ObsoleteKeys(mode, entry);
        _obsoleteSince = obsolete.IsEmpty ? null : _obsoleteSince ?? time.GetTimestamp();
        if (Fault is not null && time.GetElapsedTime(_failedAt) < RetryInterval)
            return;
        try
        {
            var overlap = node.Options.Encryption.KeyOverlap;
            if (ObsoleteDuration > overlap && !obsolete.Any(key => handshakes.HadHandshakeWithin(key.Key.PublicKey, overlap)))
                Delete(obsolete);
            else if (ReasonForNewKey(entry) is { } reason)
                await CreateAsync(reason, cancellationToken);
            Fault = null;
        }
        catch (Exception e) when (e is KernelException or IOException)
        {
            (Fault, _failedAt) = (e is IOException ? $"the WireGuard keys can't be saved: {e.Message}" : e.Message, time.GetTimestamp());
        }
    }

    /// <summary>
    /// Whether the state directory may have been copied from another node.
    /// A cloned disk has the original's node uid too. WireGuard peers send to the endpoint that last authenticated with a key, so the clone's handshakes
    /// would take over the original's traffic before the cluster refuses the clone.
    /// </summary>
    private bool MayBeClone() => projection.State.Agent is { } previous && previous.Node != node.Options.NodeName
        || projection.State.Bridge.Configured is { } bridge && !bridge.Vteps.Intersect(node.Vteps).Any();

    private ImmutableArray<OwnKey> ObsoleteKeys(EncryptionMode mode, ClusterKeys.Entry? entry)
    {
        if (mode == EncryptionMode.Off)
            return entry is null ? Keys : [];
        return Keys is [var old, var newest] && entry?.Published.Keys.Contains(newest.Key) == true ? [old] : [];
    }

    private string? ReasonForNewKey(ClusterKeys.Entry? entry) => Keys switch
    {
        _ when !node.Options.Encryption.IsOn => null,
        [] => "this node had none",
        [var only] when entry?.ExpiredKey == only.Key.PublicKey => "an operator asked for it",
        [var only] when time.GetUtcNow() - only.Created >= node.Options.Encryption.KeyLifetime => "the previous one has reached --wireguard-key-lifetime",
        _ => null,
    };

    private async Task CreateAsync(string reason, CancellationToken cancellationToken)
    {
        var key = await wireGuard.CreateKeyAsync(Keys.IsEmpty ? 1 : Keys[^1].Key.Generation + 1, cancellationToken);
        Save(Keys.Add(key));
        log.LogInformation("created the WireGuard key {Key}, because {Reason}", key.Key, reason);
    }

    private void Delete(ImmutableArray<OwnKey> obsolete)
    {
        Save(Keys.RemoveRange(obsolete));
        _obsoleteSince = null;
        log.LogInformation("deleted the WireGuard key {Keys}, which no peer uses any more", string.Join(" and ", obsolete.Select(key => key.Key)));
    }

    private void Save(ImmutableArray<OwnKey> keys)
    {
        store.Save(keys);
        Keys = keys;
    }
}
