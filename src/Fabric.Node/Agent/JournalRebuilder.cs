using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Rebuilds a lost journal from the kernel's links, and from the record that the agent stores with each port in Open vSwitch.</summary>
/// <remarks>
/// Running pods keep running. Their addresses, port numbers and ports are imported before recovery and the reconciler's first pass, which would remove
/// them as unknown. That happens at every start that finds such a pod, so an interrupted rebuild goes on. Lives on the event loop.
/// </remarks>
public sealed class JournalRebuilder(
    IEnumerable<PortRecordReader> readers, IKernel kernel, NodeProjection projection, IEntityHost host, NodeParameters node, TimeProvider time,
    ILogger<JournalRebuilder> log)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <returns>The number of imported attachments.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        var links = (await kernel.ListHostLinksAsync(cancellationToken)).ToDictionary(l => l.Attachment);
        var known = projection.State;
        if (links.Keys.All(known.Ports.ContainsKey))
            return 0;
        var records = await ReadAsync(cancellationToken);
        var liveRecords = records.Where(r => links.ContainsKey(r.Request.Attachment) && r.Request.BootId == node.BootId).ToArray();
        var unknownRecords = liveRecords.Where(r => !known.Ports.ContainsKey(r.Request.Attachment)).ToArray();
        if (unknownRecords.Length == 0)
            return 0;
        foreach (var ports in liveRecords.Where(r => r.Network is not null).GroupBy(r => r.Network!.Network))
        {
            // Keep the initial blocks and those in use. An additional block without pods may have been released since the record was written.
            var network = ports.First().Network!;
            ImmutableArray<Cidr> used = [.. network.FirstBlocks().Union(ports.SelectMany(r => r.Blocks ?? []).Select(block => block.Cidr))];
            await JoinAsync(known.Networks.GetValueOrDefault(network.Network) ?? network with { Blocks = used }, cancellationToken);
        }
        var blocks = liveRecords.Where(r => r.Request.Virtual is null).SelectMany(r => r.Assigned.Where(a => r.BlockOf(a) is null))
            .GroupBy(a => a.Pool).ToDictionary(g => g.Key, g => g.First().Address.Subnet);
        foreach (var (pool, block) in blocks)
            await AskAsync(pool, new AddressPool.Command.Open(block), cancellationToken);
        if (blocks.Count > 0 && known.PodCidrs.IsEmpty)
        {
            ImmutableArray<Cidr> cidrs = [.. blocks.Values.Order()];
            await AskAsync(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(new NodeEvent.PodCidrsAdopted(cidrs)), cancellationToken);
        }
        var adopted = 0;
        foreach (var record in unknownRecords)
        {
            if (await AdoptAsync(record, links[record.Request.Attachment], cancellationToken))
                adopted++;
        }
        log.LogWarning("{Adopted} of {Ports} ports in Open vSwitch were imported into the new journal", adopted, records.Length);
        await projection.WhenAppliedAsync(projection.Journal.LastOrdering, cancellationToken);
        return adopted;
    }

    private async Task<ImmutableArray<PortRecord>> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var texts = new List<string>();
                foreach (var read in readers)
                    texts.AddRange(await read(cancellationToken));
                return [.. texts.Select(PortRecord.TryDecode).OfType<PortRecord>()];
            }
            catch (SwitchException e) when (e.IsTransient)
            {
                log.LogWarning("the lost journal can't be rebuilt until Open vSwitch answers; trying again: {Reason}", e.Message);
                await Task.Delay(RetryDelay, time, cancellationToken);
            }
        }
    }

    /// <summary>Rejoins a virtual network with the settings in its ports' records. They are reconciled with the cluster later.</summary>
    private async Task JoinAsync(NetworkEvent.NetworkJoined network, CancellationToken cancellationToken)
    {
        if (!projection.State.Networks.ContainsKey(network.Network))
        {
            await AskAsync(NodeNetworks.Id(node.Options.NodeName), new NodeNetworks.Command.Join(
                network.Network, network.Vni, network.Subnets, network.Blocks, network.ConntrackZone, IsRouted: network.IsRouted), cancellationToken);
        }
        foreach (var block in network.FirstBlocks())
        {
            await AskAsync(AddressPool.Id(network.Network.Value, block.IsV6),
                new AddressPool.Command.Open(block, network.Subnets.First(s => s.Cidr.Contains(block))), cancellationToken);
        }
    }

    private async Task<bool> AdoptAsync(PortRecord record, HostLink link, CancellationToken cancellationToken)
    {
        var attachment = record.Request.Attachment;
        foreach (var assigned in record.Assigned)
        {
            if (record.BlockOf(assigned) is { } block && !await AskAsync(assigned.Pool, new AddressPool.Command.AddBlock(block), cancellationToken))
                return false;
            if (!await AskAsync(assigned.Pool, new AddressPool.Command.Allocate(attachment, assigned.Address.Address,
                    IsClaimed: record.Request.Virtual?.Claimed.Contains(assigned.Address.Address) == true), cancellationToken))
                return false;
        }
        if (record.Request.UserBridge is null
            && !await AskAsync(record.Request.Bridge, new Bridge.Command.AllocateOfPort(attachment, record.OfPort), cancellationToken))
            return false;
        return await AskAsync(Port.Id(attachment), new Port.Command.Adopt(record, link.IfIndex), cancellationToken, record.Request.Pod?.ToObjectRef());
    }

    /// <summary>Waits while the journal can't be written, because a pod that is not imported loses its interface.</summary>
    /// <returns>False if the entity refuses the command.</returns>
    private async Task<bool> AskAsync(PersistenceId entity, ICommand command, CancellationToken cancellationToken, ObjectRef? pod = null)
    {
        while (true)
        {
            var result = await host.AskAsync(entity, command, new AskContext(CorrelationId.None, AskTimeout, null, pod));
            if (result is AskResult.Replied)
                return true;
            if (result is AskResult.Rejected rejected)
            {
                log.LogWarning("{Stream} can't be rebuilt from Open vSwitch: {Reason}", entity, rejected.Reason.Message);
                return false;
            }
            await Task.Delay(RetryDelay, time, cancellationToken);
        }
    }
}
