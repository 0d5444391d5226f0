using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>
/// Reads when ports, addresses and tunnels last changed. The node state has no timestamps, so only queries that need them pay for the lookup.
/// </summary>
/// <remarks>Thread-safe. Events after the state's journal position are ignored, so that the times match the state.</remarks>
public sealed class StreamTimes(INodeJournal journal, EventCatalog catalog)
{
    public async Task<Dictionary<AttachmentId, PortTimes>> ReadPortTimesAsync(NodeState state, CancellationToken cancellationToken)
    {
        var times = new Dictionary<AttachmentId, PortTimes>();
        foreach (var attachment in state.Ports.Keys.Concat(state.Pools.Values.SelectMany(p => p.Allocator.Allocations.Keys)).Distinct())
            times[attachment] = await ReadPortAsync(attachment, state.Ordering, cancellationToken);
        return times;
    }

    /// <param name="network">A virtual network; null for the default one.</param>
    public async Task<Dictionary<NodeName, DateTimeOffset>> ReadTunnelTimesAsync(
        NodeState state, NetworkName? network, CancellationToken cancellationToken)
    {
        var times = new Dictionary<NodeName, DateTimeOffset>();
        var peers = network is null
            ? state.Tunnels.Keys
            : state.NetworkTunnels.Values.Where(t => t.Network == network).Select(t => t.Peer);
        foreach (var peer in peers)
        {
            await foreach (var envelope in journal.ReadAsync(Tunnel.Id(peer, network), 1, cancellationToken))
            {
                if (envelope.Ordering <= state.Ordering)
                    times[peer] = envelope.WallTime;
            }
        }
        return times;
    }

    private async Task<PortTimes> ReadPortAsync(AttachmentId attachment, long through, CancellationToken cancellationToken)
    {
        var port = PortState.Absent;
        DateTimeOffset? since = null;
        var addresses = ImmutableSortedDictionary.CreateBuilder<IpAddress, DateTimeOffset>();
        await foreach (var envelope in journal.ReadAsync(Port.Id(attachment), 1, cancellationToken))
        {
            if (envelope.Ordering > through || !catalog.TryDecode(envelope.Manifest, envelope.Payload.Span, out var e)
                || e is not PortEvent portEvent)
                break;
            var next = port.Apply(portEvent);
            if (next.Stage != port.Stage || portEvent is PortEvent.AttachmentRequested)
                since = envelope.WallTime;
            if (portEvent is PortEvent.AddressAssigned assigned)
                addresses[assigned.Address.Address] = envelope.WallTime;
            port = next;
        }
        return new PortTimes(since, addresses.ToImmutable());
    }
}

/// <summary>When a port entered its current stage and got each address.</summary>
/// <param name="StageSince">Null when the journal does not reach back that far.</param>
public sealed record PortTimes(DateTimeOffset? StageSince, ImmutableSortedDictionary<IpAddress, DateTimeOffset> AddressSince);
