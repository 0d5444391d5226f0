using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Datapath.Reconcile;

namespace Fabric.Node.Agent;

/// <summary>The loops that every node runs to apply its state to Open vSwitch and the kernel, and the events that wake them.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class NodeReconcilers : IDriver
{
    private readonly IEnumerable<IPortDriver> _drivers;
    private readonly Func<CancellationToken, Task>[] _loops;

    public NodeReconcilers(NodeProjection projection, EntityHost host, IEnumerable<IPortDriver> drivers, Reconciler reconciler, GatewayReconciler gateway,
        LinkReconciler links, HostNetworkWatch hostNetwork, NetworkReconciler networks, UnjournalledDetacher detacher, NeighborWarmer neighbors)
    {
        _drivers = drivers;
        _loops = [reconciler.RunAsync, gateway.RunAsync, links.RunAsync, hostNetwork.RunAsync, networks.RunAsync, detacher.RunAsync, neighbors.RunAsync];
        host.Driver = this;
        projection.Changed += reconciler.Wake;
        projection.Changed += gateway.Wake;
        projection.Changed += neighbors.Wake;
        hostNetwork.Changed += links.Wake;
        hostNetwork.Changed += gateway.Invalidate;
        // The gateway device is a port of Open vSwitch, which may have recreated it.
        reconciler.Resynchronised += gateway.Invalidate;
        reconciler.Resynchronised += neighbors.Invalidate;
    }

    /// <summary>Starts the loops, which run until cancelled.</summary>
    public Task[] StartAll(CancellationToken cancellationToken) => [.. _loops.Select(run => run(cancellationToken))];

    public void Start(DriverRequest request) =>
        (_drivers.FirstOrDefault(driver => driver.CanHandle(request.Call)) ?? throw new InvariantBrokenException($"no driver for {request.Call}"))
            .Start(request);
}
