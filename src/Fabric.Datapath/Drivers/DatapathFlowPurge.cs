using Fabric.Entities;
using Fabric.Ovs.Unixctl;

namespace Fabric.Datapath.Drivers;

/// <summary>Removes the datapath's cached flows after the OpenFlow tables have changed, where Open vSwitch may leave stale ones.</summary>
/// <remarks>
/// Before version 3.1.3 the userspace datapath finds the flow that revalidation modifies by a packet lookup. Of two overlapping flows it may then modify
/// one twice. The other keeps its old actions, a policy's verdict for example, for as long as packets match it. Lives on the event loop.
/// </remarks>
/// <param name="runDirectory">Where ovs-vswitchd has its control socket.</param>
public sealed class DatapathFlowPurge(string runDirectory, TimeProvider time)
{
    /// <summary>A purge sends the next packet of each flow through the slow path, so a burst of changes shares one.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(500);

    private bool _isScheduled;

    public static bool IsNeeded(string datapathType, Version? version) =>
        !DatapathTypes.IsKernel(datapathType) && version is not null && version < new Version(3, 1, 3);

    public void Schedule(CancellationToken cancellationToken)
    {
        if (!_isScheduled)
            _ = PurgeAsync(cancellationToken);
    }

    private async Task PurgeAsync(CancellationToken cancellationToken)
    {
        _isScheduled = true;
        try
        {
            await Task.Delay(Delay, time, cancellationToken);
            _isScheduled = false;
            await UnixctlClient.Find(runDirectory).CallAsync("revalidator/purge", [], cancellationToken);
        }
        catch (Exception e) when (e is UnixctlException or OperationCanceledException)
        {
            // The cache is lost when ovs-vswitchd exits, and the next agent purges it when it connects.
        }
    }
}
