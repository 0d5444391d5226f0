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
public sealed class ChainStatusWriter(IKubernetesApi api, Ovn4nfvKind kind, NodeName node, TimeProvider time, ILogger log) : INetworkObjects
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly ChainWatcher _chains = new(api, time);
    private readonly Ovn4nfvObjectWriter _writer = new(api, kind, node, time, log);

    public ChangeSignal Changed => _chains.Changed;

    public ImmutableArray<NetworkObservation>? Snapshot() => [];

    public void SetResults(ImmutableSortedDictionary<string, NetworkResult> results)
    {
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(token => [_chains.RunAsync(token), WriteAsync(token)], cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var version = _chains.Changed.Count;
            var isDone = true;
            foreach (var (stored, _, _, fault) in _chains.Snapshot() ?? [])
            {
                // A deleted chain needs no finalizer: each node observes the deletion.
                isDone &= await _writer.TryWriteAsync(stored, new NetworkResult(NeedsFinalizer: false, new NetworkReport(
                    stored.Metadata.Generation ?? 0, null, [], 0, IsReady: fault is null, fault is null ? "Created" : "Invalid", fault ?? "")),
                        cancellationToken);
            }
            if (isDone)
                await _chains.Changed.WaitAsync(version, cancellationToken);
            else
                await Task.Delay(RetryDelay, time, cancellationToken);
        }
    }
}
