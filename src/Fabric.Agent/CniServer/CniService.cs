using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>Passes each command of CNI SPEC 1.1 to the plugin that serves its configuration. Lives on the event loop.</summary>
internal sealed class CniService(
    IEnumerable<IChainedPlugin> chained, IEnumerable<IAddStep> steps, PodInterfaces interfaces, GarbageCollector garbage, Sandboxes sandboxes)
{
    /// <param name="sandbox">The pod's network namespace that came with the request, or null; the caller disposes it.</param>
    /// <param name="executor">Null for a deferred DEL, whose IPAM plugin the CNI binary has run already.</param>
    /// <exception cref="CniPeerException">The CNI binary disconnected when it had to run a delegated plugin.</exception>
    public async Task<CniResultFrame> HandleAsync(
        CniRequest request, Sandbox? sandbox, ICniExecutor? executor, CancellationToken cancellationToken)
    {
        if (chained.FirstOrDefault(plugin => plugin.Serves(request.Configuration)) is { } other)
            return await other.HandleAsync(request, cancellationToken);
        using var registration = sandbox is not null && request.Attachment is { } attachment ? sandboxes.Register(attachment, sandbox) : null;
        var ipam = executor is not null && request.Configuration.Ipam is not null ? new IpamInvoker(executor, request) : null;
        if (request.Command == CniCommand.Add)
            return await AddAsync(request, sandbox!, ipam, cancellationToken);
        var error = await (request.Command switch
        {
            CniCommand.Del => interfaces.DelAsync(request, sandbox, ipam, cancellationToken),
            CniCommand.Check => interfaces.CheckAsync(request, sandbox!, ipam, cancellationToken),
            CniCommand.Gc => garbage.CollectAsync(request, ipam, cancellationToken),
            CniCommand.Status => interfaces.PluginOf(request).StatusAsync(request, ipam, cancellationToken),
            _ => throw new InvariantBrokenException($"no handler for {request.Command}"),
        });
        return error is null ? CniReply.Done : CniReply.Failed(error, request.Configuration.CniVersion);
    }

    private async Task<CniResultFrame> AddAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        foreach (var step in steps)
            request = await step.EnrichAsync(request, cancellationToken);
        var (result, error) = await interfaces.AddAsync(request, sandbox, ipam, cancellationToken);
        return result is not null
            ? CniReply.Added(result.MergeInto(request.Configuration.PrevResult), request.Configuration.CniVersion)
            : CniReply.Failed(error!, request.Configuration.CniVersion);
    }
}

/// <summary>The node settings that the CNI service needs.</summary>
/// <param name="MtuBytes">The tunnels' MTU; a configuration may ask for less.</param>
/// <param name="Network">The default network's name in persistence ids.</param>
/// <param name="PodCidrs">This node's address ranges on the default network.</param>
/// <param name="ClusterDestinations">
/// The destinations that pods reach over the default network even if their default route uses another interface: other pods, Services and this node.
/// </param>
public sealed record CniSettings(string Bridge, string Network, int MtuBytes, string BootId, ImmutableArray<PersistenceId> Pools,
    ImmutableArray<Cidr> PodCidrs, ImmutableArray<Cidr> ClusterDestinations)
{
    /// <summary>The MTU on the default network, if it is not the tunnels'.</summary>
    public int? DirectMtuBytes { get; init; }
}
