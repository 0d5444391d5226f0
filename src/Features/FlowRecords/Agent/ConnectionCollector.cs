using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Ovs.Unixctl;

namespace Fabric.FlowRecords.Agent;

/// <summary>
/// Reads the kernel's and the userspace datapath's conntrack tables, the packets that policies denied, and the sockets of the host and its pods. The longer a
/// dump takes, the less often it runs. One thread at a time, off the event loop.
/// </summary>
internal sealed class ConnectionCollector(KernelConnections kernel, UserspaceConnections userspace, DeniedPackets denied, SocketMonitor sockets,
    SocketObservations observations, TimeProvider time)
{
    private (long At, TimeSpan Duration)? _lastKernelDump, _lastUserspaceDump;
    private (DateTimeOffset Kernel, DateTimeOffset Userspace) _dumpedAt = (DateTimeOffset.MaxValue, DateTimeOffset.MaxValue);
    private TimeSpan _userspaceDuration;

    /// <summary>Why connections are not recorded; null if they are.</summary>
    public string? Fault { get; private set; }

    /// <summary>A connection counts as open only if it was seen open since this time.</summary>
    public DateTimeOffset OldestDumpTime => _dumpedAt.Kernel < _dumpedAt.Userspace ? _dumpedAt.Kernel : _dumpedAt.Userspace;

    /// <param name="isQuery">Whether a query waits for the latest counts.</param>
    /// <returns>The number of conntrack events.</returns>
    public async Task<int> CollectAsync(NodeState state, bool isQuery, CancellationToken cancellationToken)
    {
        // The sockets come first, so that conntrack then has all their connections.
        sockets.Read(state, isQuery);
        var socketsReadAt = time.GetUtcNow();
        denied.ProcessQueue();
        var isUserspace = state.Bridge.Configured?.DatapathType is not (null or "system");
        var events = 0;
        try
        {
            events = ReadKernel(state, isQuery);
            Fault = isUserspace ? Fault : null;
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            // The userspace datapath needs the kernel's table only for the endpoints of kube-proxy's Services.
            Fault = isUserspace ? Fault : $"the kernel's connections can't be read; load nf_conntrack_netlink: {e.Message}";
        }
        if (IsDumpDue(_lastUserspaceDump, hasEvents: false, isQuery))
        {
            var began = time.GetTimestamp();
            _dumpedAt.Userspace = time.GetUtcNow();
            if (isUserspace)
                await DumpUserspaceAsync(state, cancellationToken);
            // One slow dump shows a busy machine rather than a large table, and must not leave a long gap.
            var duration = time.GetElapsedTime(began);
            (_lastUserspaceDump, _userspaceDuration) = ((began, duration < _userspaceDuration ? duration : _userspaceDuration), duration);
        }
        DateTimeOffset[] readUntil = [kernel.HasEvents ? socketsReadAt : _dumpedAt.Kernel, isUserspace ? _dumpedAt.Userspace : socketsReadAt];
        observations.Release(readUntil.Min(), isIndexComplete: Fault is null && kernel.Sampling == 1 && !denied.IsLosing, kernel.Host, time.GetUtcNow());
        return events;
    }

    private int ReadKernel(NodeState state, bool isQuery)
    {
        var events = kernel.ReadEvents();
        if (!IsDumpDue(_lastKernelDump, kernel.HasEvents, isQuery))
            return events;
        // The first dump on a node that already has pods is only a baseline: the previous agent has counted those connections.
        var (began, isBaseline) = (time.GetTimestamp(), _lastKernelDump is null && !state.Ports.IsEmpty);
        (_lastKernelDump, _dumpedAt.Kernel) = ((began, TimeSpan.Zero), time.GetUtcNow());
        kernel.Dump(isBaseline);
        _lastKernelDump = (began, time.GetElapsedTime(began));
        return events;
    }

    private async Task DumpUserspaceAsync(NodeState state, CancellationToken cancellationToken)
    {
        try
        {
            var isBaseline = _lastUserspaceDump is null && !state.Ports.IsEmpty;
            Fault = await userspace.DumpAsync(state.Bridge.Configured!.DatapathType, isBaseline, cancellationToken) ? null
                : $"the userspace datapath has more than {ConntrackDump.MaxUserspaceEntries} connections, too many to list; use the kernel datapath";
        }
        catch (UnixctlException e)
        {
            // An Open vSwitch outage is reported by its own condition.
            Fault = e.IsTransient ? null : $"Open vSwitch does not list its connections: {e.Message}";
        }
    }

    private bool IsDumpDue((long At, TimeSpan Duration)? last, bool hasEvents, bool isQuery) =>
        last is not var (at, duration) || time.GetElapsedTime(at) >= ConntrackDumpSchedule.Interval(duration, hasEvents, isQuery);
}
