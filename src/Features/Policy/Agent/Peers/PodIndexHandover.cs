using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Copies the leader's pod cache to the next leader, so that no agent must list all pods during a large cluster's rolling update.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="isSuccessor">Whether this agent is still the leader's standby. Otherwise it needs the pods at once.</param>
internal sealed class PodIndexHandover(IPeerSource leader, Func<bool> isSuccessor, TimeProvider time, ILogger log)
{
    /// <summary>How long to retry. It is long enough for a leader that is still listing the pods itself.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="SnapshotSource{TKept}"/>
    public async Task<string?> CopyAsync(Action<ObjectKey, WatchedPod> add, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        var (version, count) = ((string?)null, 0);
        for (; isSuccessor(); await Task.Delay(RetryAfter, time, cancellationToken))
        {
            try
            {
                if (!await leader.CopyPodsAsync(AddPods, cancellationToken))
                    return Abandon("the leader runs another release");
                log.LogInformation("copied {Count} pods from the leader in {Seconds:0.0} s", count, time.GetElapsedTime(startedAt).TotalSeconds);
                return version;
            }
            catch (IOException e)
            {
                // Don't retry after a partial copy: a second response would have a newer resourceVersion, and pods deleted in between would stay cached.
                if (version is not null || time.GetElapsedTime(startedAt) > Timeout)
                    return Abandon(e.Message);
            }
        }
        return null;

        void AddPods(PodIndexLine line)
        {
            version = line.ResourceVersion;
            foreach (var pod in line.Pods())
            {
                add(new ObjectKey(pod.Info.Namespace, pod.Info.Name), pod);
                count++;
            }
        }
    }

    private string? Abandon(string reason)
    {
        log.LogInformation("listing all pods from the API server, because the leader's index can't be copied: {Reason}", reason);
        return null;
    }
}
