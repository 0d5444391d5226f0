using System.Collections.Immutable;
using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>Runs the IPAM plugin of one CNI call. Each run is an exec request to the CNI binary, which starts the plugin on the host.</summary>
public sealed class IpamInvoker(ICniExecutor executor, CniRequest request)
{
    private uint _lastExecId;

    /// <summary>Forwards the call to the plugin.</summary>
    /// <exception cref="CniPeerException">The binary has disconnected.</exception>
    public async Task<IpamOutcome> ForwardAsync(CancellationToken cancellationToken) =>
        await RunAsync(DelegatedIpam.ForwardFrame(request, ++_lastExecId), cancellationToken);

    /// <summary>Forwards an ADD. If a DEL came while the plugin ran, the addresses are returned to it at once.</summary>
    /// <exception cref="CniPeerException">The binary has disconnected.</exception>
    public async Task<(IpamResult? Result, CniError? Error)> LeaseAsync(PendingAdds.AddLock addLock, CancellationToken cancellationToken)
    {
        var outcome = await ForwardAsync(cancellationToken);
        if (outcome is not IpamOutcome.Leased leased)
            return (null, ((IpamOutcome.Failed)outcome).Error);
        if (!addLock.IsDetached)
            return (leased.Result, null);
        await UndoAsync(cancellationToken);
        return (null, CniErrors.TryAgainLater($"{request.Attachment} was detached while being attached", request.Correlation));
    }

    /// <summary>Forwards a call that returns no addresses; null for success.</summary>
    /// <exception cref="CniPeerException">The binary has disconnected.</exception>
    public async Task<CniError?> ForwardWithoutResultAsync(CancellationToken cancellationToken) =>
        await ForwardAsync(cancellationToken) is IpamOutcome.Failed failed ? failed.Error : null;

    /// <summary>Releases the addresses that the plugin assigned for this ADD.</summary>
    /// <exception cref="CniPeerException">The binary has disconnected.</exception>
    public Task UndoAsync(CancellationToken cancellationToken) =>
        RunAsync(DelegatedIpam.UndoFrame(request, ++_lastExecId), cancellationToken);

    /// <summary>The addresses and routes that a port should have.</summary>
    /// <param name="needsDefaultRoute">Whether the gateway of each family gets the default route if the plugin returned none.</param>
    public static (ImmutableArray<AddressPrefix> Addresses, ImmutableArray<PodRoute> Routes) ToAddressesAndRoutes(
        IpamResult result, bool needsDefaultRoute = false)
    {
        var routes = result.Routes.Select(r => new PodRoute(r.Destination, r.Gateway
            ?? result.Ips.Where(i => i.Address.Address.IsV6 == r.Destination.IsV6).Select(i => i.Gateway).FirstOrDefault())).ToList();
        if (needsDefaultRoute)
        {
            routes.AddRange(result.Ips.Where(i => i.Gateway is not null).DistinctBy(i => i.Gateway!.Value.IsV6)
                .Select(i => new PodRoute(new Cidr(i.Gateway!.Value, 0), i.Gateway))
                .Where(r => !routes.Any(other => other.Destination == r.Destination)).ToArray());
        }
        return ([.. result.Ips.Select(i => i.Address)], [.. routes]);
    }

    private async Task<IpamOutcome> RunAsync(CniExecFrame? exec, CancellationToken cancellationToken) => exec is null
        ? new IpamOutcome.Done()
        : DelegatedIpam.Interpret(request, await executor.ExecuteAsync(exec, cancellationToken));
}
