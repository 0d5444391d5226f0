using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>An operator's node that has not heard yet of a member of the version before.</summary>
public sealed class LaggingOperatorTests
{
    private static readonly NodeName Old = new("node-old");

    private static readonly EventCatalog Next = ClusterEvents.Catalog.With("member-up/2", ClusterEventJson.Default.MemberUp, FormatLevel.Newest);

    [Fact]
    public void It_writes_what_the_members_in_the_stream_can_read() =>
        Seeds.Run($"{nameof(LaggingOperatorTests)}.{nameof(It_writes_what_the_members_in_the_stream_can_read)}", 1, run =>
        {
            var store = new MemoryClusterStore();
            var ended = run.Loop.Run(async () =>
            {
                await JoinAsync(store, run.Loop.Time);
                var operations = Operations(store, run.Loop.Time);
                foreach (var isDrained in new[] { true, false })
                {
                    var outcome = await operations.DrainAsync(Old, isDrained, CancellationToken.None);
                    run.Check(outcome is OperationOutcome.Done, $"drained {isDrained}, but {outcome}");
                }
                await foreach (var e in store.ReadAsync(Membership.Id("fabric"), 1, CancellationToken.None))
                    run.Check(ClusterEvents.Catalog.Released().Manifests.Contains(e.Manifest), $"{Old} knows {e.Manifest}");
            });
            run.Check(run.Loop.RunUntil(() => ended.IsCompleted, TimeSpan.FromMinutes(1)), "the operator is answered");
        });

    private static async Task JoinAsync(IClusterStore store, TimeProvider time)
    {
        var lease = new NodeLeaseRecord(Old, "uid-old", 1, [], [], "1.0.0", FormatLevel.OldestWritten, NodeLeaseState.Up);
        await ClusterActors.Start(store, time, Old.Value, cluster: "fabric").Membership.AskAsync(
            new Membership.Command.Observe([new LeaseObservation(lease, LeaseLiveness.Live)]), CancellationToken.None);
    }

    private static ClusterOperations Operations(IClusterStore store, TimeProvider time)
    {
        var node = new NodeParameters(new MachineSpec().Options, "uid-new", [], 1450, "boot-1", "1.1.0")
        {
            Streams = ClusterStreamSettings.Default with { Catalog = Next },
        };
        var entities = ClusterActors.Start(store, time, "new", node.Streams, cluster: "fabric");
        return new ClusterOperations(node, () => (store, entities), () => null);
    }
}
