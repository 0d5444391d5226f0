using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster.Tests;
using Fabric.Diagnosis.Agent;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;

namespace Fabric.Node.Tests;

[Trait("Feature", "diagnosis")]
public sealed class ServiceWatcherTests
{
    [Theory]
    [InlineData("a", 200, true)]
    [InlineData("z", 200, false)]
    [InlineData("z", 0, true)]
    public void A_new_node_lists_no_Services_before_it_reaches_its_peers(string name, int peers, bool isRecorder) => SimulatedLoop.Run(async time =>
    {
        var (observed, hasMesh, isProgramming) = (new ObservedApi(time), false, true);
        var state = NodeState.Initial with
        {
            Agent = new NodeEvent.AgentStarted(new NodeName(name), "uid", 1, "1.0.0", "boot", NewBoot: false), PodCidrs = [Cidr.Parse("10.244.1.0/24")],
        };
        var recorder = new EvidenceRecorder(_ => throw new NotSupportedException(), null!, new WorkQueues(time), observed.Log<EvidenceRecorder>());
        using var ending = new CancellationTokenSource();
        var watches = new ServiceWatches(observed.Api, time, observed.Log<ServiceWatches>());
        var running = new ServiceWatcher(watches, () => state, new JoinProgress(() => hasMesh, _ => isProgramming), recorder,
            new ChangeTracker(recorder.Add, _ => true, time), time).RunAsync(ending.Token);

        await Task.Delay(TimeSpan.FromMinutes(1), time);
        (state, hasMesh) = (state with { Tunnels = Tunnels(peers) }, true);
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        Assert.Empty(observed.Requests);

        isProgramming = false;
        await Task.Delay(TimeSpan.FromSeconds(2), time);
        Assert.Equal(isRecorder, observed.Requests.Count > 0);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    });

    private static ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> Tunnels(int count) => Enumerable.Range(0, count)
        .Select(n => new NodeName($"n{n}")).ToImmutableSortedDictionary(peer => peer, peer => new TunnelEvent.TunnelOpened(peer, "uid", [], []));
}
