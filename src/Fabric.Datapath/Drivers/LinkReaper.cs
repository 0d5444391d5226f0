using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Drivers;

/// <summary>Deletes veth pairs in batches, after the reply to DEL. One deletion takes about 20 ms of kernel time, and a hundred together 40 ms.</summary>
/// <remarks>
/// A link is first renamed and put into a dedicated link group, so its name is free at once. The next start deletes what a crash leaves in the group.
/// Thread-safe.
/// </remarks>
public sealed class LinkReaper
{
    /// <summary>The group of links that wait for their deletion. Used for nothing else.</summary>
    public const uint RemovalGroup = 0xFABD;

    private readonly RouteNetlink _host;
    private readonly ILogger _log;
    private readonly CoalescingWorker _worker;

    public LinkReaper(RouteNetlink host, ILogger log) =>
        (_host, _log, _worker) = (host, log, new CoalescingWorker(DeleteGroup));

    /// <summary>Frees the link's name, and leaves the link to the next <see cref="Reap"/>.</summary>
    public void MarkForDeletion(Link link)
    {
        var rename = new LinkChange { Name = $"gone{link.Index}", Group = RemovalGroup };
        try
        {
            _host.ChangeLink(link.Index, rename);
        }
        catch (NetlinkException e) when (e.IsBusy)
        {
            // Kernels before 6.2 refuse to rename a link that is up. Set it down only in that case, because doing so waits for an RCU grace period.
            _host.ChangeLink(link.Index, new LinkChange { Up = false });
            _host.ChangeLink(link.Index, rename);
        }
    }

    /// <summary>Deletes the group in the background.</summary>
    public void Reap() => _worker.Trigger();

    private void DeleteGroup()
    {
        try
        {
            _host.DeleteGroup(RemovalGroup);
        }
        catch (NetlinkException e)
        {
            _log.LogWarning("the veth pairs of deleted pods can't be removed: {Reason}", e.Message);
        }
    }
}
