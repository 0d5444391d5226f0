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
/// Running pods keep running. Their addresses, port numbers and ports are imported into the new journal before the reconciler's first pass, which would
/// otherwise remove them as unknown. Lives on the event loop.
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
        var records = await ReadAsync(cancellationToken);
        var links = (await kernel.ListHostLinksAsync(cancellationToken)).ToDictionary(l => l.Attachment);
        var liveRecords = records.Where(r => links.ContainsKey(r.Request.Attachment) && r.Request.BootId == node.BootId).ToArray();
        // Records list address blocks only after the upgrade was finalized, so raise the new journal's format level to match.
        if (liveRecords.Any(r => r.Blocks is not null))
            await projection.Journal.RaiseLevelAsync(PoolBlock.MinFormatLevel, cancellationToken);
        foreach (var ports in liveRecords.Where(r => r.Network is not null).GroupBy(r => r.Network!.Network))
        {
            // Keep the initial blocks and those in use. An additional block without pods may have been released since the record was written.
            var network = ports.First().Network!;
            await JoinAsync(network with { Blocks = [.. network.FirstBlocks().Union(ports.SelectMany(r => r.Blocks ?? []).Select(block => block.Cidr))] });
        }
        var blocks = liveRecords.Where(r => r.Request.Virtual is null).SelectMany(r => r.Assigned.Where(a => r.BlockOf(a) is null))
            .GroupBy(a => a.Pool).ToDictionary(g => g.Key, g => g.First().Address.Subnet);
        foreach (var (pool, block) in blocks)
            await AskAsync(pool, new AddressPool.Command.Open(block));
        if (blocks.Count > 0)
        {
            ImmutableArray<Cidr> cidrs = [.. blocks.Values.Order()];
            await AskAsync(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(new NodeEvent.PodCidrsAdopted(cidrs)));
        }
        var adopted = 0;
        foreach (var record in liveRecords)
        {
            if (await AdoptAsync(record, links[record.Request.Attachment]))
                adopted++;
        }
        log.LogWarning("{Adopted} of {Ports} ports in Open vSwitch were imported into the new journal", adopted, records.Length);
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
    private async Task JoinAsync(NetworkEvent.NetworkJoined network)
    {
        await AskAsync(NodeNetworks.Id(node.Options.NodeName), new NodeNetworks.Command.Join(
            network.Network, network.Vni, network.Subnets, network.Blocks, network.ConntrackZone, IsRouted: network.IsRouted));
        foreach (var block in network.FirstBlocks())
        {
            await AskAsync(AddressPool.Id(network.Network.Value, block.IsV6),
                new AddressPool.Command.Open(block, network.Subnets.First(s => s.Cidr.Contains(block))));
        }
    }

    private async Task<bool> AdoptAsync(PortRecord record, HostLink link)
    {
        var attachment = record.Request.Attachment;
        foreach (var assigned in record.Assigned)
        {
            if (record.BlockOf(assigned) is { } block && !await AskAsync(assigned.Pool, new AddressPool.Command.AddBlock(block)))
                return false;
            if (!await AskAsync(assigned.Pool, new AddressPool.Command.Allocate(attachment, assigned.Address.Address,
                    IsClaimed: record.Request.Virtual?.Claimed.Contains(assigned.Address.Address) == true)))
                return false;
        }
        if (record.Request.UserBridge is null
            && !await AskAsync(record.Request.Bridge, new Bridge.Command.AllocateOfPort(attachment, record.OfPort)))
            return false;
        return await AskAsync(Port.Id(attachment), new Port.Command.Adopt(record, link.IfIndex), record.Request.Pod?.ToObjectRef());
    }

    private async Task<bool> AskAsync(PersistenceId entity, ICommand command, ObjectRef? pod = null)
    {
        var result = await host.AskAsync(entity, command, new AskContext(CorrelationId.None, AskTimeout, null, pod));
        if (result is AskResult.Replied)
            return true;
        var reason = result switch
        {
            AskResult.Rejected rejected => rejected.Reason.Message,
            AskResult.Unavailable unavailable => unavailable.Reason,
            _ => result.ToString(),
        };
        log.LogWarning("{Stream} can't be rebuilt from Open vSwitch: {Reason}", entity, reason);
        return false;
    }
}
