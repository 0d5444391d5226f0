using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Node.Agent;

/// <summary>The loops that every node runs to apply its state to Open vSwitch and the kernel, and the events that wake them.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class NodeReconcilers : IDriver
{
    private static readonly TimeSpan WarmInterval = TimeSpan.FromMinutes(4);

    private readonly NodeFold _fold;
    private readonly IEnumerable<IPortDriver> _drivers;
    private readonly TimeProvider _time;
    private readonly Func<CancellationToken, Task>[] _loops;

    public NodeReconcilers(NodeFold fold, EntityHost host, IEnumerable<IPortDriver> drivers, Reconciler reconciler, GatewayReconciler gateway,
        LinkReconciler links, HostNetworkWatch hostNetwork, NetworkReconciler networks, DetachWithoutJournal withoutJournal, TimeProvider time)
    {
        (_fold, _drivers, _time) = (fold, drivers, time);
        _loops = [reconciler.RunAsync, gateway.RunAsync, links.RunAsync, hostNetwork.RunAsync, networks.RunAsync, withoutJournal.RunAsync, KeepWarmAsync];
        host.Driver = this;
        fold.Changed += reconciler.Wake;
        fold.Changed += gateway.Wake;
        hostNetwork.Changed += links.Wake;
        hostNetwork.Changed += gateway.Repeat;
        // The gateway device is a port of Open vSwitch, which may have recreated it.
        reconciler.Resynchronised += gateway.Repeat;
        reconciler.Resynchronised += WarmNeighbours;
    }

    /// <summary>Starts the loops, which run until cancelled.</summary>
    public Task[] RunEach(CancellationToken cancellationToken) => [.. _loops.Select(run => run(cancellationToken))];

    public void Start(DriverRequest request) =>
        (_drivers.FirstOrDefault(driver => driver.Serves(request.Call)) ?? throw new InvariantBrokenException($"no driver for {request.Call}")).Start(request);

    private async Task KeepWarmAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(WarmInterval, _time, cancellationToken);
            WarmNeighbours();
        }
    }

    // Open vSwitch and the kernel forget neighbours that are not used; the next packet to them would be late or lost.
    private void WarmNeighbours()
    {
        foreach (var (peer, tunnel) in _fold.State.Tunnels)
        {
            foreach (var vtep in tunnel.Vteps)
                Start(new DriverRequest(Tunnel.Id(peer), new DriverCall.WarmNeighbour(vtep), CorrelationId.None, null, 0));
        }
    }
}
