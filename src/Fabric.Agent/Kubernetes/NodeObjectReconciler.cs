using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>
/// Reports on this node's Node object whether its network is available. Once ADD can be served, the condition <c>NetworkUnavailable</c> becomes False and
/// the startup taint is removed. While the node can't forward, the condition is True, so that the scheduler avoids it.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="outage">Why the node can't forward; null if it can.</param>
public sealed class NodeObjectReconciler(
    IKubernetesApi api, OwnNode ownNode, NodeName node, string? startupTaint, Func<Readiness> readiness, Func<string?> outage, WorkQueues queues,
    ILogger<NodeObjectReconciler> log)
{
    private const string Condition = "NetworkUnavailable", Up = "FabricIsUp", Down = "FabricIsDown";

    /// <summary>Readiness has no change signal. A ready node only has to notice the start of an outage, which is not urgent.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1), PollIntervalWhileReady = TimeSpan.FromSeconds(5);

    /// <summary>How long an outage lasts before it is reported. A restart of Open vSwitch takes less time.</summary>
    private static readonly TimeSpan OutageGrace = TimeSpan.FromSeconds(15);

    private readonly WorkQueue _queue = queues.Create(
        new WorkQueueOptions("node-object") { Problem = $"the condition or startup taint of Node {node} can't be updated; retrying" }, log);

    private long? _outageSince;

    /// <summary>Removes the condition from a Node object when Fabric is uninstalled. A condition set by another network plugin stays.</summary>
    /// <returns>Whether the condition existed.</returns>
    /// <exception cref="KubernetesException">The condition may still exist.</exception>
    public static async Task<bool> RemoveConditionAsync(IKubernetesApi api, NodeName node, CancellationToken cancellationToken)
    {
        var nodeObject = await api.GetAsync(NodeObject.Resource, null, node.Value, cancellationToken);
        var index = nodeObject.Status?.Conditions?.ToList().FindIndex(c => c is { Type: Condition, Reason: Up or Down }) ?? -1;
        if (index < 0)
            return false;
        // The kubelet may have put another condition at this index since; the test operation then makes the patch fail.
        var patch = new JsonArray(
            new JsonObject { ["op"] = "test", ["path"] = $"/status/conditions/{index}/reason", ["value"] = nodeObject.Status!.Conditions!.Value[index].Reason },
            new JsonObject { ["op"] = "remove", ["path"] = $"/status/conditions/{index}" });
        await api.PatchAsync(NodeObject.Resource, null, node.Value, new ApiPatch.JsonPatchOperations(Encode(patch)), "status", cancellationToken);
        return true;
    }

    /// <summary>Reconciles the Node object until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [_queue.RunAsync(ReconcileAsync, token), ownNode.Changed.SubscribeAsync(_queue.Add, token)], cancellationToken);

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        var (cause, nodeReadiness) = (outage(), readiness());
        _outageSince = cause is null ? null : _outageSince ?? queues.Time.GetTimestamp();
        if (ownNode.Current is not { } current || ChangesFor(current, nodeReadiness, cause) is not { Count: > 0 } changes)
            return WorkResult.RequeueAfter(nodeReadiness.IsReady ? PollIntervalWhileReady : PollInterval);
        try
        {
            foreach (var (patch, subresource, description) in changes)
            {
                await api.PatchAsync(NodeObject.Resource, null, node.Value, patch, subresource, cancellationToken);
                log.LogInformation("updated Node {Node}: {Change}", node, description);
            }
            // The pause avoids a hot loop if another controller reverts the change.
            return WorkResult.RequeueAfter(PollInterval) with { Pause = PollInterval };
        }
        catch (KubernetesException e)
        {
            return e.ToWorkResult();
        }
    }

    private List<(ApiPatch Patch, string? Subresource, string Description)> ChangesFor(NodeObject current, Readiness nodeReadiness, string? cause)
    {
        var changes = new List<(ApiPatch, string?, string)>();
        var isOverdue = _outageSince is { } since && queues.Time.GetElapsedTime(since) >= OutageGrace;
        var condition = current.Status?.Conditions?.FirstOrDefault(c => c.Type == Condition);
        // If another plugin has set the condition, Fabric may have no pods here. Override it only if existing pods are affected.
        if (isOverdue && condition?.Status != "True" && (condition?.Reason == Up || nodeReadiness.Code == (int)CniErrorCode.NotAvailableAndImpaired))
            changes.Add((new ApiPatch.StrategicMergePatch(ConditionPatch("True", Down, cause!)), "status", $"{Condition} is True: {cause}"));
        if (nodeReadiness.IsReady ? condition?.Status != "False" : cause is null && condition?.Reason == Down)
            changes.Add((new ApiPatch.StrategicMergePatch(ConditionPatch("False", Up, "Fabric attaches pods on this node")), "status",
                $"{Condition} is False"));
        // Remove one taint at a time: the next pass sees the new indexes of the others.
        if (nodeReadiness.IsReady && startupTaint is not null && current.Spec?.Taints is { } taints
            && taints.Select((t, i) => (Taint: t, Index: i)).FirstOrDefault(t => t.Taint.Key == startupTaint) is { Taint: { } taint } match)
            changes.Add((new ApiPatch.JsonPatchOperations(TaintPatch(match.Index)), null, $"taint {taint.Key}:{taint.Effect} removed"));
        return changes;
    }

    private byte[] ConditionPatch(string status, string reason, string message)
    {
        var now = KubernetesTimeConverter.Format(queues.Time.GetUtcNow());
        return Encode(new JsonObject
        {
            ["status"] = new JsonObject
            {
                ["conditions"] = new JsonArray(new JsonObject
                {
                    ["type"] = Condition,
                    ["status"] = status,
                    ["reason"] = reason,
                    ["message"] = Printable.Escape(message),
                    ["lastHeartbeatTime"] = now,
                    ["lastTransitionTime"] = now,
                }),
            },
        });
    }

    // The list may have changed since it was read; the test operation then makes the patch fail.
    private byte[] TaintPatch(int index) => Encode(new JsonArray(
        new JsonObject { ["op"] = "test", ["path"] = $"/spec/taints/{index}/key", ["value"] = startupTaint },
        new JsonObject { ["op"] = "remove", ["path"] = $"/spec/taints/{index}" }));

    private static byte[] Encode(JsonNode patch) => System.Text.Encoding.UTF8.GetBytes(patch.ToJsonString());
}
