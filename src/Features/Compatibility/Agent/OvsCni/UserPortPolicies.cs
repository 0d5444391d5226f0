using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Enforces policies on pod interfaces on user-managed bridges, with rules in the pods' own network namespaces.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class UserPortPolicies : IAgentPart
{
    /// <summary>How often the rules are reapplied, because a program in the pod may have changed them.</summary>
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    private readonly IKernel _kernel;
    private readonly NodeProjection _projection;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly AsyncSignal _wake = new();
    private readonly SortedDictionary<AttachmentId, (PolicyState Policies, string Rules)> _applied = [];
    private readonly HashSet<AttachmentId> _warned = [];
    private (AttachmentId Attachment, Task Work) _inProgress = (default, Task.CompletedTask);
    private object? _ports;
    private object? _policies;

    public UserPortPolicies(IKernel kernel, NodeProjection projection, TimeProvider time, ILogger<UserPortPolicies> log)
    {
        (_kernel, _projection, _time, _log) = (kernel, projection, time, log);
        projection.Changed += WakeIfChanged;
    }

    /// <summary>Applies a port's policies before its interface has connectivity.</summary>
    /// <exception cref="KernelException">The kernel refuses the rules.</exception>
    public async Task ApplyAsync(PortState port, Sandbox sandbox, CancellationToken cancellationToken)
    {
        var state = _projection.State.Policies;
        var policies = PoliciesOf(port, state);
        var rules = PodRuleset.Render(port.Request!.Attachment.IfName, policies, state);
        if (policies is not null)
            await _kernel.SetPoliciesAsync(sandbox, rules, cancellationToken);
        _applied[port.Request.Attachment] = (state, rules);
    }

    /// <summary>Completes when no work is running in the namespace of an attachment that is being detached. No new work starts after that.</summary>
    public Task WhenNamespaceIdleAsync(AttachmentId attachment) => _inProgress.Attachment == attachment ? _inProgress.Work : Task.CompletedTask;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var resyncedAt = _time.GetTimestamp();
        while (true)
        {
            var isResyncDue = _time.GetElapsedTime(resyncedAt) >= ResyncInterval;
            if (isResyncDue)
                resyncedAt = _time.GetTimestamp();
            var ports = _projection.State.Ports;
            foreach (var detached in _applied.Keys.Where(a => !ports.ContainsKey(a)).ToList())
                _applied.Remove(detached);
            _warned.RemoveWhere(a => !ports.ContainsKey(a));
            foreach (var attachment in ports.Keys)
            {
                // The port may have been detached while other ports were processed.
                if (_projection.State.Ports.GetValueOrDefault(attachment)
                    is not { Stage: PortStage.Ready, IsOrphaned: false, Request.UserBridge: not null } port)
                    continue;
                _inProgress = (attachment, ReconcileAsync(port, isResyncDue, cancellationToken));
                await _inProgress.Work;
            }
            await _wake.WaitAsync(ResyncInterval, _time, cancellationToken);
        }
    }

    private async Task ReconcileAsync(PortState port, bool reapply, CancellationToken cancellationToken)
    {
        var request = port.Request!;
        var state = _projection.State.Policies;
        var applied = _applied.GetValueOrDefault(request.Attachment);
        var policies = PoliciesOf(port, state);
        reapply &= policies is not null;
        // Pods come and go more often than policies change.
        if (ReferenceEquals(applied.Policies, state) && !reapply)
            return;
        var rules = PodRuleset.Render(request.Attachment.IfName, policies, state);
        if (applied.Rules == rules && !reapply)
        {
            _applied[request.Attachment] = (state, rules);
            return;
        }
        try
        {
            using var sandbox = await _kernel.OpenSandboxAsync(request.Sandbox, cancellationToken)
                ?? throw new KernelException(RejectionCode.Sandbox, "open the namespace",
                    $"the agent does not see {request.Sandbox.Path}; its container must have the host's /run/netns, with mountPropagation HostToContainer", true);
            await _kernel.SetPoliciesAsync(sandbox, rules, cancellationToken);
            _applied[request.Attachment] = (state, rules);
            _warned.Remove(request.Attachment);
        }
        catch (KernelException e)
        {
            if (policies is not null && _warned.Add(request.Attachment))
                _log.LogWarning("the current policy rules for {Attachment} of pod {Pod} are not enforced: {Reason}",
                    request.Attachment, request.Pod, e.Message);
        }
    }

    private static PodPolicies? PoliciesOf(PortState port, PolicyState state) =>
        port.Request is { Pod: { } pod, UserBridge.Function: not { NetDevice: null } } request
        ? state.Pods.GetValueOrDefault(PodPolicies.KeyOf(pod.Namespace, pod.Name, UserBridgePort.PolicyNetwork(request.Network)))
        : null;

    private void WakeIfChanged()
    {
        var state = _projection.State;
        if (ReferenceEquals(state.Ports, _ports) && ReferenceEquals(state.Policies, _policies))
            return;
        (_ports, _policies) = (state.Ports, state.Policies);
        _wake.Set();
    }
}
