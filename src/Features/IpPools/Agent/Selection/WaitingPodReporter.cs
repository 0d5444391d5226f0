using System.Text;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Shows each of this node's pods that waits for a PodIPClaim in that claim's status. Lives on the event loop.</summary>
internal sealed class WaitingPodReporter(IKubernetesApi api, KnownPods pods, AllocationFollower cluster, TimeProvider time, ILogger<WaitingPodReporter> log)
    : IAgentPart
{
    /// <summary>The leader removes an entry that is not renewed for this long, because its node may be gone.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan s_renewalInterval = TimeSpan.FromMinutes(1), s_pollInterval = TimeSpan.FromSeconds(5);

    private readonly ChangeSignal _wake = new();
    private readonly Dictionary<PodRef, Wait> _waits = [];

    /// <summary>Called for each ADD that fails for want of a claim.</summary>
    public void OnRefused(PodRef pod, string claim)
    {
        if (!_waits.TryGetValue(pod, out var wait))
            _waits[pod] = wait = new Wait(claim);
        wait.IsDue |= wait.WrittenAt is not { } writtenAt || time.GetElapsedTime(writtenAt) >= s_renewalInterval;
        wait.IsOver = false;
        _wake.Raise();
    }

    public void OnGranted(PodRef pod)
    {
        if (!_waits.TryGetValue(pod, out var wait))
            return;
        wait.IsOver = true;
        _wake.Raise();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await (_waits.Count == 0 ? _wake.NextAsync(cancellationToken) : _wake.NextAsync(s_pollInterval, time, cancellationToken));
            foreach (var (pod, wait) in _waits.ToList())
            {
                var isGone = pods.All is not null && pods.FindActive(pod) is null;
                if (wait.IsOver || isGone && !wait.IsDue)
                {
                    _waits.Remove(pod);
                    if (wait.WrittenAt is not null)
                        await TryPatchAsync(wait.Claim, Removal(pod), cancellationToken);
                }
                else if (wait.IsDue)
                {
                    wait.IsDue = false;
                    if (await TryPatchAsync(wait.Claim, Entry(pod), cancellationToken))
                        wait.WrittenAt = time.GetTimestamp();
                }
            }
        }
    }

    /// <summary>Leaves the entry of another pod in place.</summary>
    private static ApiPatch.JsonPatchOperations Removal(PodRef pod) => new(Encoding.UTF8.GetBytes(new JsonArray(
        new JsonObject { ["op"] = "test", ["path"] = "/status/waiting/uid", ["value"] = pod.Uid },
        new JsonObject { ["op"] = "remove", ["path"] = "/status/waiting" }).ToJsonString()));

    private ApiPatch Entry(PodRef pod)
    {
        var entry = new JsonObject
        {
            ["pod"] = pod.Name, ["uid"] = pod.Uid, ["node"] = cluster.Self.Node.Value, ["lastAttemptTime"] = KubernetesTimeConverter.Format(time.GetUtcNow()),
        };
        return StatusPatch.Patch(new JsonObject { ["status"] = new JsonObject { ["waiting"] = entry } }.ToJsonString());
    }

    /// <remarks>A failure needs no retry: the pod's next ADD writes again, and the leader removes an entry that is left.</remarks>
    private async Task<bool> TryPatchAsync(string claim, ApiPatch patch, CancellationToken cancellationToken)
    {
        try
        {
            var (ns, name) = ObservedClaim.ParseKey(claim);
            await api.PatchAsync(PodIPClaimObject.Resource, ns, name, patch, "status", cancellationToken);
            return true;
        }
        catch (KubernetesException e)
        {
            log.LogDebug("the waiting pod of PodIPClaim {Claim} was not updated: {Reason}", claim, e.Message);
            return false;
        }
    }

    private sealed record Wait(string Claim)
    {
        public long? WrittenAt { get; set; }

        public bool IsDue { get; set; }

        public bool IsOver { get; set; }
    }
}
