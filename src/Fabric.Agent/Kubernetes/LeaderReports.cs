using Fabric.Actors;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Writes what all agents find, such as the errors in an object, if this agent is the leader. Lives on the event loop.</summary>
/// <param name="plan">Returns all current reports, including those that were written already.</param>
/// <param name="problem">As <see cref="WorkQueueOptions.Problem"/>.</param>
public sealed class LeaderReports(IKubernetesApi api, Func<bool> isLeader, Func<IEnumerable<ObjectWrite>> plan, WorkQueues queues, string problem, ILogger log)
{
    /// <summary>The pause between passes. They are repeated while there are reports, because this agent may become the leader.</summary>
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(2);

    private readonly ObjectWriter _writer = new(api, queues, "events", problem, log);
    private readonly WorkQueue _passes = queues.Create(new WorkQueueOptions("leader-reports"));

    /// <summary>To be called when the reports may have changed.</summary>
    public void Wake() => _passes.AddAfter(s_interval / 2);

    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [_writer.RunAsync(token), _passes.RunAsync(_ => new(Plan()), token)], cancellationToken);

    private WorkResult Plan()
    {
        foreach (var write in isLeader() ? plan() : [])
            _writer.Set(write);
        _writer.Prune();
        return WorkResult.RequeueAfter(plan().Any() ? s_interval : null);
    }
}
