using System.Collections.Immutable;
using Akka.Actor;
using Fabric.Actors;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;

namespace Fabric.Remoting;

/// <summary>Keeps a downed agent from joining again while a partition lasts. Meanwhile the agent is a client of a member that it reaches.</summary>
/// <remarks>
/// Gossip converges only if all members reach each other, so the split brain resolver downs both ends of a broken path. If both joined again through a third
/// member, they would be downed again and again. So only the one with the lower slot joins, and the other waits until a probe is answered.
/// </remarks>
/// <param name="slot">The number of this agent's member slot, its lease to join the cluster.</param>
/// <param name="changed">Raised when a probe has ended.</param>
internal sealed class RejoinGate(ClusterContext context, ActorSystem system, int slot, ChangeSignal changed) : IAsyncDisposable
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _opened = new();
    private readonly Dictionary<string, Task> _probes = new(StringComparer.Ordinal);
    private readonly HashSet<string> _unanswered = new(StringComparer.Ordinal);
    private Task? _client;

    /// <summary>The agents that this one waits for, once a probe has failed; else null.</summary>
    public Partition? Partition { get; private set; }

    /// <summary>The agents that must answer a probe first: those that this agent lost contact with, and that are members or have a lower slot.</summary>
    private static ImmutableArray<SlotRecord> BlockingPeers(ClusterSnapshot snapshot, int slot, SuspectNodes suspects) =>
        [.. snapshot.Slots.Where(s => s is { IsAlive: true, Record: { } r } && suspects.Contains(r.Node) && (r.Epoch > 0 || s.Number < slot))
            .Select(s => s.Record!)];

    /// <summary>Returns whether the agent may join now, and starts the probes that are due. Call it again after each change.</summary>
    public bool MayJoin(ClusterSnapshot snapshot)
    {
        var blockers = BlockingPeers(snapshot, slot, context.Observations.Suspects);
        foreach (var peer in blockers.Where(b => b.Address is not null && _probes.GetValueOrDefault(b.Node) is not { IsCompleted: false }))
        {
            if (_probes.ContainsKey(peer.Node))
                _unanswered.Add(peer.Node);
            _probes[peer.Node] = ProbeAsync(peer);
            _ = _probes[peer.Node].ContinueWith(_ => changed.Raise(), TaskScheduler.Default);
        }
        if (blockers.IsEmpty)
            return true;
        _client ??= context.ConnectAsClientAsync(system, _opened.Token);
        ImmutableArray<string> nodes = [.. blockers.Select(b => b.Node).Intersect(_unanswered).Order(StringComparer.Ordinal)];
        if (!nodes.IsEmpty && Partition?.Nodes.SequenceEqual(nodes) != true)
        {
            Partition = new Partition(nodes, Partition?.Since ?? context.Time.GetUtcNow());
            context.Log.LogWarning("remoting: this agent has no connection with {Nodes}, and rejoins once it reconnects", string.Join(", ", nodes));
        }
        return false;
    }

    /// <summary>Stops the probes and the client connection, and starts the receptionist. Called when the system joins or founds a cluster.</summary>
    public void Open()
    {
        if (_opened.IsCancellationRequested)
            return;
        Partition = null;
        _opened.Cancel();
        context.ServeClients(system);
    }

    public async ValueTask DisposeAsync()
    {
        await _opened.CancelAsync();
        await Task.WhenAll([.. _probes.Values, _client ?? Task.CompletedTask]);
        _opened.Dispose();
    }

    /// <summary>Clears a suspected peer if it replies. The reply comes over a connection that the peer opens, so both directions are tested.</summary>
    private async Task ProbeAsync(SlotRecord peer)
    {
        // Pace failed probes: for a gated address, Akka replies at once with an empty identity.
        var interval = NoThrow.Delay(ProbeTimeout, context.Time, _opened.Token);
        if (await IdentifyAsync(peer) is null)
            await interval;
        else
            context.Observations.Suspects.Remove(peer.Node);
    }

    private async Task<IActorRef?> IdentifyAsync(SlotRecord peer)
    {
        try
        {
            return (await system.ActorSelection($"{peer.Address}/system/cluster/heartbeatReceiver")
                .Ask<ActorIdentity>(new Identify(null), ProbeTimeout, _opened.Token)).Subject;
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return null;
        }
    }
}
