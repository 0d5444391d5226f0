using Fabric.Datapath;
using Fabric.Entities;
using Fabric.History;
using Fabric.Linux;
using Fabric.Ovs.Unixctl;

namespace Fabric.Node.Agent;

/// <summary>Says in time that the connection tracker fills up: nothing else would explain why no new connection begins.</summary>
/// <param name="state">The node's state now.</param>
/// <param name="runDirectory">Where ovs-vswitchd has its control socket.</param>
internal sealed class ConntrackWatch(Func<NodeState> state, string runDirectory, Sysctl settings, TimeProvider time, AgentLog log)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(10);

    /// <summary>It is not told to have room again before so much is free, so that the log does not repeat itself.</summary>
    private const double RoomAgain = 0.8;

    private string? _told;

    /// <summary>What was found last; null before the first look, and while Open vSwitch does not answer.</summary>
    public ConntrackLoad? Load { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await LookAsync(cancellationToken);
            await Task.Delay(LookEvery, time, cancellationToken);
        }
    }

    internal async Task LookAsync(CancellationToken cancellationToken)
    {
        var now = state();
        try
        {
            Load = await Task.Run(() => ConntrackLoad.ReadAsync(now, runDirectory, settings, cancellationToken), cancellationToken);
        }
        catch (Exception e) when (e is UnixctlException or SystemCallException)
        {
            // That Open vSwitch is away is told elsewhere.
            Load = null;
            return;
        }
        if (Load.Fault is { } fault && fault != _told)
        {
            log.Warn(fault);
            _told = fault;
        }
        else if (_told is not null && Load.Share < RoomAgain)
        {
            log.Info("the conntrack table is below 90% of its limit again");
            _told = null;
        }
    }
}
