using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Keeps a pod from starting while the peers of one of its Deny or Pass rules are unknown, because the rule would match none.</summary>
internal static class DeniedPeers
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Long enough for an agent without a leader to begin its own watch.</summary>
    private static readonly TimeSpan s_timeout = SharedPeers.FirstResponseTimeout + TimeSpan.FromSeconds(3);

    /// <returns>Why the pod can't start yet, or null.</returns>
    public static async ValueTask<string?> WaitAsync(PodRef pod, Func<PolicyState> getState, TimeProvider time, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        while (FindIncomplete(pod, getState()) is { } rule)
        {
            if (time.GetElapsedTime(startedAt) >= s_timeout)
                return $"the peers of {rule} are not known yet: fabric status says whether the Kubernetes API answers";
            await Task.Delay(s_pollInterval, time, cancellationToken);
        }
        return null;
    }

    /// <summary>Whether a rule lets packets through that it would stop if its sets were known.</summary>
    public static bool IsIncomplete(PolicyRule rule, Func<string, bool> isKnown) => rule.Action != PolicyAction.Accept && !rule.UsedSets.All(isKnown);

    private static PolicyRule? FindIncomplete(PodRef pod, PolicyState state) => (state.PoliciesOf(pod, null)?.Rules ?? [])
        .Select(applied => state.Rules.GetValueOrDefault(applied.Rule))
        .FirstOrDefault(rule => rule is not null && IsIncomplete(rule, state.Sets.ContainsKey));
}
