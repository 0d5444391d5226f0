using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Keeps the journal's list of the node's own addresses equal to the kernel's, because node ports and policies' node selectors cover all of them.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="readAddresses">As <see cref="Drivers.LocalAddresses.Read"/>; called on any thread.</param>
public sealed class NodeAddressReconciler(Func<ImmutableArray<IpAddress>> readAddresses, NodeProjection projection, IEntityHost host, TimeProvider time,
    ILogger<NodeAddressReconciler> log)
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly ChangeSignal _wake = new();

    /// <summary>Called when addresses may have changed.</summary>
    public void Wake() => _wake.Raise();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        object? lastBridge = null;
        projection.Changed += OnStateChanged;
        try
        {
            while (true)
            {
                await ReconcileAsync(cancellationToken);
                await _wake.NextAsync(ResyncInterval, time, cancellationToken);
            }
        }
        finally
        {
            projection.Changed -= OnStateChanged;
        }

        // The list is part of the bridge's configuration, so it can only be written once the bridge is configured.
        void OnStateChanged()
        {
            if (!ReferenceEquals(lastBridge, projection.State.Bridge.Configured))
                Wake();
            lastBridge = projection.State.Bridge.Configured;
        }
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        if (projection.State.Bridge.Configured is not { } bridge)
            return;
        ImmutableArray<IpAddress> current;
        try
        {
            current = await Task.Run(readAddresses, cancellationToken);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            log.LogWarning("the node's addresses can't be read; using the previous list until the next retry: {Reason}", e.Message);
            return;
        }
        ImmutableArray<IpAddress> extra = [.. current.Except(LocalNodeAddresses.Of(bridge with { NodeAddresses = null })).Order()];
        if (extra.SequenceEqual(bridge.NodeAddresses ?? []))
            return;
        var reply = await host.AskAsync(
            Bridge.Id(bridge.Bridge), new Bridge.Command.SetNodeAddresses(extra), new AskContext(CorrelationId.None, WriteTimeout));
        if (reply is not AskResult.Replied)
            log.LogWarning("the node's addresses can't be journalled; policies don't take the new ones for the node's until a retry succeeds: {Reason}", reply);
    }
}
