using Fabric.Actors;

namespace Fabric.Policy.Agent;

/// <summary>Restricts policies to the <see cref="EarlierFormat"/> until the upgrade is finalized, and then passes them on in full.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="journalLevel">The format level of this node's journal.</param>
/// <param name="onChanged">Receives each policy as it applies, and null for a deleted one.</param>
internal sealed class UpgradeGate(Func<int> journalLevel, Action<PolicyRef, PolicySummary?> onChanged, TimeProvider time)
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<PolicyRef, PolicySummary> _restricted = [];
    private readonly AsyncSignal _wake = new();

    private bool _awaitsExceptionLevel;

    /// <summary>Receives false before the first policy whose exceptions the journal can't list yet, and true once it can.</summary>
    public required Action<bool> OnExceptionFormat { get; init; }

    private bool IsWaiting => _restricted.Count > 0 || _awaitsExceptionLevel;

    private bool IsFinal => journalLevel() >= PolicyFeature.TrafficPolicyLevel;

    /// <param name="summary">Null if the policy was deleted.</param>
    public void OnChanged(PolicyRef policy, PolicySummary? summary)
    {
        _restricted.Remove(policy);
        if (summary is not null && EarlierFormat.Restrict(summary.Definition) is var earlier && !ReferenceEquals(earlier, summary.Definition) && !IsFinal)
        {
            _restricted[policy] = summary;
            _wake.Set();
            summary = summary with { Definition = earlier };
        }
        if (!_awaitsExceptionLevel && journalLevel() < PolicyFeature.ExceptionLevel && summary?.Definition.Rules.Any(HasExceptions) == true)
        {
            _awaitsExceptionLevel = true;
            _wake.Set();
            OnExceptionFormat(false);
        }
        onChanged(policy, summary);

        static bool HasExceptions(RuleDefinition rule) => rule.Peers is { } peers && peers.Blocks.Concat(peers.Outside).Any(block => !block.Except.IsEmpty);
    }

    /// <summary>Passes the restricted policies on in full if the upgrade is final.</summary>
    public void Recheck()
    {
        if (_awaitsExceptionLevel && journalLevel() >= PolicyFeature.ExceptionLevel)
        {
            _awaitsExceptionLevel = false;
            OnExceptionFormat(true);
        }
        if (_restricted.Count == 0 || !IsFinal)
            return;
        foreach (var (policy, summary) in _restricted)
            onChanged(policy, summary);
        _restricted.Clear();
    }

    /// <summary>Polls while policies are restricted, because a new level is not an event of the journal.</summary>
    /// <param name="requestFinalization">Called at each poll.</param>
    public async Task RunAsync(Func<CancellationToken, Task> requestFinalization, CancellationToken cancellationToken)
    {
        while (true)
        {
            await (!IsWaiting ? _wake.WaitAsync(cancellationToken) : Task.Delay(s_pollInterval, time, cancellationToken));
            Recheck();
            if (IsWaiting)
                await requestFinalization(cancellationToken);
        }
    }
}
