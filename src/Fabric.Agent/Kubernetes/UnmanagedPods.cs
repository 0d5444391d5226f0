using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Lists the pods that predate this agent's installation. Their traffic is not forwarded, and they must be recreated to get a network.</summary>
/// <remarks>
/// A forced uninstall leaves such pods, and so does another network plugin. They are searched for only once, because later searches would also find each
/// newly detached pod that the API server still lists. Lives on the event loop.
/// </remarks>
/// <param name="pods">The pods of this node; null until the watch has synced.</param>
public sealed class UnmanagedPods(Func<IEnumerable<PodSummary>?> pods, ILogger<UnmanagedPods> log) : IAgentPart, IStatusSource
{
    private ImmutableArray<PodSummary> _found;
    private bool _hasBegun;

    /// <summary>Enables the report. Before the agent has recovered and calls this, its state may lack attachments.</summary>
    public Task RunAsync(CancellationToken cancellationToken)
    {
        _hasBegun = true;
        return Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
    }

    public AgentStatus AddTo(AgentStatus status) =>
        _hasBegun && Describe(FindNames(status.State.Ports.Values.Select(p => p.Request?.Pod).OfType<PodRef>())) is { } message
            ? status.WithConditions(message).WithObjectCondition(new("PodsLeftBehind", true, "NotAttached", message))
            : status;

    /// <summary>The affected pods that have not been deleted yet, as NAMESPACE/NAME.</summary>
    /// <param name="attached">All pods that the agent has attached. The agent must have finished its recovery.</param>
    public ImmutableArray<string> FindNames(IEnumerable<PodRef> attached)
    {
        if (pods() is not { } current)
            return [];
        if (_found.IsDefault)
        {
            var attachedByName = attached.ToLookup(p => (p.Namespace, p.Name));
            _found = [.. current.Where(p => p.HasPodNetwork && !attachedByName[(p.Namespace, p.Name)].Any(p.IsFor))];
            if (!_found.IsEmpty)
            {
                log.LogWarning("these pods are older than the agent's installation and have no network: {Pods}; recreate them",
                    Abbreviate([.. _found.Select(p => $"{p.Namespace}/{p.Name}")]));
            }
        }
        else if (!_found.IsEmpty)
        {
            var uids = current.Where(p => p.HasPodNetwork).Select(p => p.Uid).ToHashSet(StringComparer.Ordinal);
            _found = [.. _found.Where(p => uids.Contains(p.Uid))];
        }
        return [.. _found.Select(p => $"{p.Namespace}/{p.Name}")];
    }

    /// <summary>The message about these pods for the operator; null if there are none.</summary>
    public static string? Describe(ImmutableArray<string> names) => names.IsEmpty ? null
        : $"these pods are older than the agent's installation and have no network: {Abbreviate(names)}; recreate them";

    private static string Abbreviate(ImmutableArray<string> names) =>
        $"{string.Join(", ", names.Take(10))}{(names.Length > 10 ? $" and {names.Length - 10} more" : "")}";
}
