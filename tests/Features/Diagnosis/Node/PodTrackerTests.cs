using Fabric.Diagnosis;
using Fabric.Diagnosis.Agent;
using Fabric.Kubernetes;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests;

[Trait("Feature", "diagnosis")]
public sealed class PodTrackerTests
{
    private readonly FakeTimeProvider _time = new();
    private EvidenceState _recorded = EvidenceState.Empty;

    [Fact]
    public void Only_changes_of_the_status_are_recorded()
    {
        var tracker = NewTracker();
        var killed = new ContainerStatus("app", 1, LastState: new ContainerState(Terminated: new("OOMKilled", 137, _time.GetUtcNow())));
        foreach (var status in new PodStatus[] { new("Running"), new("Running", "10.0.0.9"), new("Running", ContainerStatuses: [killed]) })
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            tracker.Received(Pod("db-0") with { Status = status });
        }
        tracker.Deleted("shop", "db-0");

        Assert.Equal([(0, null, false), (1, "OOMKilled", false), (1, "OOMKilled", true)],
            Write(tracker).Select(p => (p.Restarts, p.LastExit?.Reason, p.IsGone)));
        Assert.Empty(_recorded.Pods);
    }

    [Fact]
    public void After_a_restart_only_the_pods_that_were_deleted_meanwhile_are_recorded()
    {
        var (before, after) = (NewTracker(), NewTracker());
        before.Received(Pod("db-0"));
        before.Received(Pod("db-1"));
        Write(before);
        _time.Advance(TimeSpan.FromMinutes(1));
        after.Received(Pod("db-0"));

        Assert.Equal([("db-1", true)], Write(after).Select(pod => (pod.Name, pod.IsGone)));
        Assert.Empty(Write(after));
    }

    private static PodObject Pod(string name) => new(new ObjectMeta(name, "shop"));

    private PodTracker NewTracker() => new(() => { }, () => true, _time);

    private List<PodRecord> Write(PodTracker tracker)
    {
        var events = tracker.Changes(_recorded).ToList();
        _recorded = events.Aggregate(_recorded, (state, e) => state.Apply(e));
        return [.. events.SelectMany(e => e.Pods ?? [])];
    }
}
