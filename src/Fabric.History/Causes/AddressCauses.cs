using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Explains how an IP address was used at a moment, as seen by this node, and which events led to that.</summary>
public sealed class AddressCauses(NodeHistory history)
{
    private readonly CauseFinder _causes = new(history);

    /// <returns>At least one finding; several where networks share addresses.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<ImmutableArray<AddressFinding>> ExplainAsync(IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        var found = ImmutableArray.CreateBuilder<AddressFinding>();
        found.AddRange(await FindAssignedAsync(address, past, cancellationToken));
        found.AddRange(await FindLocalAsync(address, past, cancellationToken));
        found.AddRange(await FindOnPeersAsync(address, past, cancellationToken));
        if (found.Count == 0)
            found.AddRange(await FindFreeAsync(address, past, cancellationToken));
        foreach (var feature in InstalledFeatures.Of<IAddressSource>())
            found.AddRange(await feature.ExplainAsync(history, address, past, cancellationToken));
        return found.Count > 0 ? found.ToImmutable() : [new AddressFinding(DescribeUnassigned(address, past.State), CauseChain.Empty)];
    }

    /// <summary>Finds the local pods that have the address, and the pools in which it is quarantined.</summary>
    private async Task<List<AddressFinding>> FindAssignedAsync(IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        var found = new List<AddressFinding>();
        foreach (var (attachment, port) in past.State.Ports.Where(p => p.Value.Addresses.Any(a => a.Address == address)))
        {
            var owner = Port.Id(attachment);
            var assigned = await FindLastEventAsync(owner, past.Moment,
                e => e is PortEvent.AddressAssigned a && a.Address.Address == address || e is PortEvent.AttachmentRequested, cancellationToken);
            found.Add(new AddressFinding(
                $"{address} is {FlowOwners.DisplayName(past.State, owner)}'s{NetworkSuffix(port.Request)}, {DescribeStage(port)}",
                await ChainAsync(assigned, cancellationToken)));
        }
        foreach (var (pool, state) in past.State.Pools)
        {
            if (!state.Allocator.IsQuarantined(address, past.Moment.Time) || state.Cidr is null && state.BlockOf(address) is not { Claim: null })
                continue;
            var released = await FindLastEventAsync(pool, past.Moment, e => e is PoolEvent.AddressReleased r && r.Address == address, cancellationToken);
            found.Add(new AddressFinding($"{address} is quarantined in {pool} until {FormatTime(state.Allocator.Quarantined[address] + Allocator<IpAddress>.Quarantine)}: "
                + "no pod has it, and a pod gets it before then only by requesting it, or if no other address is free",
                await ChainAsync(released, cancellationToken)));
        }
        return found;
    }

    private async Task<List<AddressFinding>> FindLocalAsync(IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        if (past.State.Bridge.Configured is not { } bridge)
            return [];
        if (LocalRole(bridge, address) is not { } role)
            return [];
        var configured = await FindLastEventAsync(Bridge.Id(bridge.Bridge), past.Moment, e => e is BridgeEvent.BridgeConfigured, cancellationToken);
        return [new AddressFinding($"{address} is {role}", await ChainAsync(configured, cancellationToken))];
    }

    private static string? LocalRole(BridgeEvent.BridgeConfigured bridge, IpAddress address)
    {
        if (bridge.Vteps.Contains(address))
            return "this node's own tunnel endpoint (VTEP)";
        if (ReservedRole(bridge.PodCidrs, address) is { } reserved)
            return $"{reserved} this node's block";
        return LocalNodeAddresses.Of(bridge).Contains(address) ? "this node's own address" : null;
    }

    private async Task<List<AddressFinding>> FindOnPeersAsync(IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        var found = new List<AddressFinding>();
        foreach (var tunnel in past.State.Tunnels.Values.Concat(past.State.NetworkTunnels.Values))
        {
            // A peer's VTEPs are the same in every network: report them once, for the default network.
            string? text;
            if (tunnel.Network is null && tunnel.Vteps.Contains(address))
                text = $"{address} is node {tunnel.Peer}'s tunnel endpoint (VTEP)";
            else if (tunnel.PodCidrs.FirstOrDefault(c => c.Contains(address)) is not { PrefixLength: > 0 } block)
                text = null;
            else if (tunnel.Network is null && ReservedRole([block], address) is { } role)
                text = $"{address} is {role} node {tunnel.Peer}'s block {block}";
            else
                text = $"{address} is in node {tunnel.Peer}'s block {block}{InNetwork(tunnel.Network)}: that node's journal knows which pod has it";
            if (text is not null)
                found.Add(new AddressFinding(text, await _causes.ExplainEntityAsync(Tunnel.Id(tunnel.Peer, tunnel.Network), past.Moment, cancellationToken)));
        }
        return found;
    }

    /// <summary>Explains an address that is in a local pool but is not assigned to an attachment.</summary>
    private async Task<List<AddressFinding>> FindFreeAsync(IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        var found = new List<AddressFinding>();
        foreach (var (pool, state) in past.State.Pools.Where(p => p.Value.BlockOf(address) is { Claim: null }))
        {
            var block = state.BlockOf(address)!;
            string text;
            if (state.Allocator.Owners.TryGetValue(address, out var owner))
                text = $"{address} is held in {pool} for {owner}, which is not attached";
            else if (block.Subnet?.IsReserved(address) == true)
                text = $"{address} is reserved in {block.Subnet}";
            else
                text = $"{address} is free: it is in this node's block {block.Cidr}, and no pod has it";
            var opened = await FindLastEventAsync(pool, past.Moment,
                e => e is PoolEvent.PoolOpened || e is PoolEvent.BlockAdded added && added.Block == block, cancellationToken);
            found.Add(new AddressFinding(text, await ChainAsync(opened, cancellationToken)));
        }
        return found;
    }

    private static string DescribeUnassigned(IpAddress address, NodeState state)
    {
        if (state.Networks.Values.SelectMany(n => n.Subnets.Select(s => (n.Network, s.Cidr))).FirstOrDefault(s => s.Cidr.Contains(address))
            is { Cidr.PrefixLength: > 0 } subnet)
            return $"{address} is in subnet {subnet.Cidr} of network {subnet.Network}, but not in any known node's block";
        return state.Bridge.Configured?.ClusterCidrs.FirstOrDefault(c => c.Contains(address)) is { PrefixLength: > 0 } cluster
            ? $"no pod has {address}: it is in the cluster CIDR {cluster}, but not in any known node's block"
            : $"{address} is outside the cluster: it is neither a pod address nor a node's tunnel endpoint";
    }

    /// <summary>Describes the reserved addresses of a pod CIDR: the first three and, in IPv4, the last (docs/reference/pod-network.md).</summary>
    private static string? ReservedRole(ImmutableArray<Cidr> blocks, IpAddress address)
    {
        foreach (var block in blocks.Where(b => b.Contains(address)))
        {
            if (address == block.Network)
                return "the reserved network address of";
            if (address == block.At(1))
                return "the gateway of";
            if (address == block.At(2))
                return "the node's pod-facing address in";
            if (!block.IsV6 && address == block.Last)
                return "the reserved broadcast address of";
        }
        return null;
    }

    private static string NetworkSuffix(PortEvent.AttachmentRequested? request) =>
        request?.UserBridge is { } user ? $" on bridge {user.Bridge}" : InNetwork(request?.Virtual?.Network);

    private static string InNetwork(NetworkName? network) => network is { } name ? $" in network {name}" : "";

    private static string DescribeStage(PortState port) => port.Stage switch
    {
        PortStage.Ready => "and forwards",
        PortStage.Requested or PortStage.Plumbing => "which is being attached",
        _ => "which is being detached",
    };

    private static string FormatTime(DateTimeOffset time) => Rfc3339TimeConverter.Text(time);

    private async Task<RecordedEvent?> FindLastEventAsync(
        PersistenceId stream, Moment moment, Predicate<IEvent> predicate, CancellationToken cancellationToken)
    {
        await foreach (var e in history.ReadBackwardAsync(stream, moment.Ordering, cancellationToken))
        {
            if (predicate(e.Event))
                return e;
        }
        return null;
    }

    private async Task<CauseChain> ChainAsync(RecordedEvent? e, CancellationToken cancellationToken) => e is null
        ? CauseChain.Empty with { Missing = "the journal no longer has the events that led to it" }
        : await _causes.ExplainEventAsync(e, cancellationToken);
}

/// <summary>One use of an address, and its cause.</summary>
/// <param name="Text">A sentence that names the address's owner or role.</param>
/// <param name="Chain">Empty if no event caused it, as for an unassigned address.</param>
public sealed record AddressFinding(string Text, CauseChain Chain);
