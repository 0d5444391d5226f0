using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Tells NetworkChaining objects what became of them. No virtual network comes from them.</summary>
/// <remarks>An instance serves one term of the singletons' holder, on one loop. Each node does its own part in the chains.</remarks>
/// <param name="node">The node that the Events name as their source.</param>
/// <param name="report">Receives a sentence about a failure, once for as long as it lasts.</param>
public sealed class ChainObjects(IKubernetesApi api, Ovn4nfvKind kind, NodeName node, TimeProvider time, Action<string> report) : INetworkObjects
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);

    private readonly ChainFollower _chains = new(api, time);
    private readonly Ovn4nfvObjectWriter _writer = new(api, kind, node, time, report);

    public ChangeSignal Changed => _chains.Changed;

    public ImmutableArray<NetworkObservation>? Look() => [];

    public void Answer(ImmutableSortedDictionary<string, NetworkAnswer> answers)
    {
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Task.WhenAll(_chains.RunAsync(cancellationToken), WriteAsync(cancellationToken));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _chains.Changed.Count;
            var isDone = true;
            foreach (var (stored, _, _, fault) in _chains.Look() ?? [])
            {
                // Nothing is left to be done for a deleted chain: each node sees that it is gone.
                isDone &= await _writer.TryWriteAsync(stored, new NetworkAnswer(IsKept: false, new NetworkReport(
                    stored.Metadata.Generation ?? 0, null, [], 0, IsReady: fault is null, fault is null ? "Created" : "Invalid", fault ?? "")),
                        cancellationToken);
            }
            if (isDone)
                await _chains.Changed.WaitAsync(seen, cancellationToken);
            else
                await Task.Delay(RetryAfter, time, cancellationToken);
        }
    }
}
