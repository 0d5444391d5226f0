using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Tells the cluster which interfaces and addresses this node has, and which of them have a link.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="read">As <see cref="Datapath.Drivers.LocalAddresses.ReadInterfaces"/>.</param>
internal sealed class InterfacePublisher(
    Func<ImmutableArray<NodeInterface>> read, Action<ImmutableArray<NodeInterface>> publish, TimeProvider time, ILogger<InterfacePublisher> log) : IAgentPart
{
    /// <summary>Shorter changes are not published: moving a virtual IP breaks its connections, and a link flap does not.</summary>
    private static readonly TimeSpan HoldDown = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    private readonly ChangeSignal _wake = new();
    private ImmutableArray<NodeInterface>? _published;

    /// <summary>Called when links or addresses may have changed.</summary>
    public void Wake() => _wake.Raise();

    /// <summary>Publishes at once. Called before the node acquires its lease, so that the leader never sees the node without its interfaces.</summary>
    public void PublishNow()
    {
        if (ReadIfChanged() is { } current)
        {
            _published = current;
            publish(current);
        }
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _wake.NextAsync(ResyncInterval, time, cancellationToken);
            if (ReadIfChanged() is null)
                continue;
            await Task.Delay(HoldDown, time, cancellationToken);
            PublishNow();
        }
    }

    private ImmutableArray<NodeInterface>? ReadIfChanged()
    {
        try
        {
            var current = read();
            return _published is { } published && published.SequenceEqual(current) ? null : current;
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            log.LogWarning("this node's interfaces can't be read, so the cluster keeps the previous list: {Reason}", e.Message);
            return null;
        }
    }
}
