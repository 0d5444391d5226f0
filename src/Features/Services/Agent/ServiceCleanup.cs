using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Replaces <see cref="ServiceFollower"/> in an agent without the Kubernetes API, and records that in any journal left by an earlier agent.</summary>
internal sealed class ServiceCleanup(StateDirectory directory, NodeOptions options, NodeProjection projection, EntityHost host, TimeProvider time,
    ILogger<ServiceCleanup> log)
    : IAgentPart
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (File.Exists(ServiceHistory.Instance.SiblingPath(directory.JournalPath)))
        {
            await using var journal = await ServiceJournal.OpenAsync(directory, options, host, projection.Clock, time, log, cancellationToken);
            if (await journal.WriteAsync(journal.State.With(ServiceScope.Off, hasSynced: false), "the agent has no Kubernetes API", cancellationToken) is { } fault)
                log.LogWarning("the Service proxy is disabled, but that can't be journalled: {Reason}", fault);
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }
}
