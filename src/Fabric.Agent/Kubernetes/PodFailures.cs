using Fabric.Agent.CniServer;

namespace Fabric.Agent.Kubernetes;

/// <summary>Decides which failed CNI calls get a Kubernetes Event, and forgets resolved failures.</summary>
/// <remarks>
/// <para>
/// A failed ADD gets an Event at once. "Try again later" (11) gets an Event only if no ADD of the pod has succeeded for <see cref="AttachGracePeriod"/>:
/// the agent and Open vSwitch take seconds to start, and the runtime retries automatically.
/// </para>
/// <para>A failed DEL gets an Event if the runtime has been repeating it for <see cref="DetachGracePeriod"/>.</para>
/// </remarks>
internal sealed class PodFailures
{
    public const string AttachFailed = "FabricAttachFailed";
    public const string DetachFailed = "FabricDetachFailed";

    public static TimeSpan AttachGracePeriod { get; } = TimeSpan.FromSeconds(30);

    public static TimeSpan DetachGracePeriod { get; } = TimeSpan.FromMinutes(1);

    /// <summary>A call that was not repeated for this long counts as abandoned. The next failure is a new one.</summary>
    private static readonly TimeSpan AbandonAfter = TimeSpan.FromMinutes(10);

    private const int MaxFailures = 1024;

    private readonly OrderedDictionary<(bool IsAdd, string Key), (TimeSpan Since, TimeSpan Last)> _failures = [];

    /// <summary>Whether a success would clear a known failure.</summary>
    public bool HasFailures => _failures.Count > 0;

    /// <param name="now">Monotonic.</param>
    /// <returns>The event's reason and message; null if there is nothing to report.</returns>
    public (string Reason, string Message)? Evaluate(PodCall call, TimeSpan now)
    {
        // The runtime creates a new container for each ADD of a pod, but repeats a DEL for the same container.
        var key = (call.IsAdd, call.IsAdd ? $"{call.Pod.Uid}/{call.Pod}" : call.Container);
        if (call.Code == 0)
        {
            _failures.Remove(key);
            return null;
        }
        if (call.IsAdd && call.Code != (int)Messages.Cni.CniErrorCode.TryAgainLater)
            return (AttachFailed, call.Message);
        var since = _failures.TryGetValue(key, out var previous) && now - previous.Last < AbandonAfter ? previous.Since : now;
        _failures.Remove(key);
        if (_failures.Count == MaxFailures)
            _failures.RemoveAt(0);
        _failures.Add(key, (since, now));
        if (now - since < (call.IsAdd ? AttachGracePeriod : DetachGracePeriod))
            return null;
        var duration = $"for {(now - since).TotalSeconds:0} s now";
        return call.IsAdd
            ? (AttachFailed, $"could not be attached {duration}: {call.Message}")
            : (DetachFailed, $"an interface of this pod could not be removed {duration}: {call.Message}");
    }
}
