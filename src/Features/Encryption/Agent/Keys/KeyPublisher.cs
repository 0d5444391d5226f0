using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;

namespace Fabric.Encryption.Agent;

/// <summary>Publishes this node's WireGuard public keys to the cluster store, once its kernel accepts traffic for them.</summary>
/// <remarks>It runs as a separate task, so that a slow store delays no kernel change. Lives on the event loop.</remarks>
internal sealed class KeyPublisher(NodeParameters node, ClusterLink cluster, StreamFollower<ClusterKeys.State> published,
    EncryptionController controller, TimeProvider time, ILogger<KeyPublisher> log) : IAgentPart
{
    /// <summary>The delay after a write. It also lets the local copy of the cluster's keys catch up before the next comparison.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _wake = new();

    /// <summary>Why the cluster does not have this node's keys; null if nothing failed.</summary>
    public string? Fault { get; private set; }

    public Task RunAsync(CancellationToken cancellationToken)
    {
        controller.Reconciled += _wake.Raise;
        return TaskGroup.RunAsync(token => [cluster.Changes.SubscribeAsync(_wake.Raise, token), PublishAsync(token)], cancellationToken);
    }

    private async Task PublishAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (NextCommand() is not { } command || cluster.Entities is not { } entities)
            {
                Fault = null;
                await _wake.NextAsync(cancellationToken);
                continue;
            }
            var result = await entities.Get(ClusterKeys.Stream).AskAsync(command, cancellationToken);
            var reason = result switch
            {
                AskResult.Rejected rejected => rejected.Reason.Message,
                AskResult.Unavailable unavailable => unavailable.Reason,
                _ => null,
            };
            if (reason is not null && Fault is null)
                log.LogWarning("this node's WireGuard keys can't be published: {Reason}", reason);
            Fault = result is AskResult.Unavailable ? $"this node's WireGuard keys can't be published: {reason}" : reason;
            await Task.Delay(MinInterval, time, cancellationToken);
        }
    }

    private ClusterKeys.Command? NextCommand()
    {
        if (controller.AcceptedKeys is not { } keys || published.State is not { } state)
            return null;
        var (name, options) = (node.Options.NodeName, node.Options.Encryption);
        var current = state.Find(name, node.NodeUid)?.Published;
        var reason = options.IsOn ? "its WireGuard devices are failing" : "encryption is off";
        if (keys.IsEmpty)
            return current is null ? null : new ClusterKeys.Command.Withdraw(new NodeRef(name, node.NodeUid), reason);
        var desired = new ClusterKeyEvent.KeysPublished(name, node.NodeUid, options.Port, keys, options.Mode == EncryptionMode.Strict);
        // The leader would withdraw the keys of a node that is not a member.
        return desired != current && cluster.Read().Members.Any(m => m.Uid == node.NodeUid && !m.IsFormer) ? new ClusterKeys.Command.Publish(desired) : null;
    }
}
