using Fabric.Agent.Base;
using Fabric.Datapath.Reconcile;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records the times in which other programs' routes divert pods' packets. Lives on the event loop.</summary>
internal sealed class RouteConflictMonitor(GatewayReconciler gateway, EvidenceRecorder recorder, TimeProvider time) : IAgentPart
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        gateway.ConflictsChanged += Record;
        try
        {
            Record();
            await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
        }
        finally
        {
            gateway.ConflictsChanged -= Record;
        }
    }

    private void Record()
    {
        if (gateway.Conflicts is { } conflicts)
            recorder.Set(new RouteConflictRecord(time.GetUtcNow(), [.. conflicts.All.Select(c => new DivertedRange(c.Addresses, c.Culprit, c.Remedy))]));
    }
}
