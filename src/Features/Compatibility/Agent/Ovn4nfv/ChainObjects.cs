using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Writes the status of ovn4nfv's NetworkChaining objects. They define no virtual networks, so <c>Snapshot</c> is always empty.</summary>
/// <remarks>Runs on one event loop, while this node hosts the cluster singletons. Each node programs its own part of the chains.</remarks>
/// <param name="node">The node that the Events name as their source.</param>
/// <param name="log">Receives one message for each failure, however long it lasts.</param>
public sealed class ChainObjects(IKubernetesApi api, Ovn4nfvKind kind, NodeName node, WorkQueues queues, ILogger log) : INetworkObjects
{
    /// <summary>A pass plans all chains, so the changes of a burst share one.</summary>
    private static readonly TimeSpan s_minInterval = TimeSpan.FromMilliseconds(200);

    private readonly ChainWatcher _chains = new(api, queues.Time);
    private readonly Ovn4nfvWrites _writes = new(kind, node, queues.Time);
    private readonly ObjectWriter _writer = new(api, queues, "network-objects", "the status of a NetworkChaining can't be written", log);

    public ChangeSignal Changed => _chains.Changed;

    public ImmutableArray<NetworkObservation>? Snapshot() => [];

    public void SetResults(ImmutableSortedDictionary<string, NetworkResult> results)
    {
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(
                token => [_chains.RunAsync(token), _writer.RunAsync(token), _chains.Changed.SubscribeAsync(Plan, s_minInterval, queues.Time, token)],
                cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private void Plan()
    {
        if (_chains.Snapshot() is not { } chains)
            return;
        foreach (var (stored, _, _, fault) in chains)
        {
            var report = new NetworkReport(
                stored.Metadata.Generation ?? 0, null, [], 0, IsReady: fault is null, fault is null ? "Created" : "Invalid", fault ?? "");
            // A deleted chain needs no finalizer: each node observes the deletion.
            foreach (var write in _writes.For(stored, new NetworkResult(NeedsFinalizer: false, report)))
                _writer.Set(write);
        }
        _writer.Prune();
    }
}
