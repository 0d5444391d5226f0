using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Datapath;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>Names the pods that have run since before this agent was installed: nothing forwards for them, and only a new pod gets a network.</summary>
/// <remarks>
/// An uninstallation by force leaves such pods, and so does another network plugin. They are looked for once. Later on, the API server shows each pod for a
/// moment after it was detached. Lives on the event loop.
/// </remarks>
/// <param name="pods">Those of this node; null until the API server has told them.</param>
public sealed class PodsLeftBehind(Func<IEnumerable<PodSummary>?> pods, AgentLog log) : IAgentPart, IStatusSource
{
    private ImmutableArray<PodSummary> _found;
    private bool _hasBegun;

    /// <summary>Until it runs, the state may lack attachments.</summary>
    public Task RunAsync(CancellationToken cancellationToken)
    {
        _hasBegun = true;
        return Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
    }

    public AgentStatus AddTo(AgentStatus status) =>
        _hasBegun && Sentence(Names(status.State.Ports.Values.Select(p => p.Request?.Pod).OfType<PodRef>())) is { } message
            ? status.WithConditions(message).WithObjectCondition(new("PodsLeftBehind", true, "NotAttached", message))
            : status;

    /// <summary>Those that nobody has deleted yet, as NAMESPACE/NAME.</summary>
    /// <param name="attached">The pods that the agent has attached, all of them: it must have recovered.</param>
    public ImmutableArray<string> Names(IEnumerable<PodRef> attached)
    {
        if (pods() is not { } there)
            return [];
        if (_found.IsDefault)
        {
            var known = attached.ToLookup(p => (p.Namespace, p.Name));
            _found = [.. there.Where(p => p.HasPodNetwork && !known[(p.Namespace, p.Name)].Any(p.IsFor))];
            if (!_found.IsEmpty)
                log.Warn(Sentence([.. _found.Select(p => $"{p.Namespace}/{p.Name}")])!);
        }
        else if (!_found.IsEmpty)
        {
            var uids = there.Where(p => p.HasPodNetwork).Select(p => p.Uid).ToHashSet(StringComparer.Ordinal);
            _found = [.. _found.Where(p => uids.Contains(p.Uid))];
        }
        return [.. _found.Select(p => $"{p.Namespace}/{p.Name}")];
    }

    /// <summary>What an operator is told of them; null if there are none.</summary>
    public static string? Sentence(ImmutableArray<string> names) => names.IsEmpty ? null
        : $"these pods are older than the agent's installation and have no network: {string.Join(", ", names.Take(10))}"
            + $"{(names.Length > 10 ? $" and {names.Length - 10} more" : "")}; recreate them";
}
