using Fabric.Entities;
using Fabric.History;
using Fabric.Linux;
using Fabric.Ovs.Unixctl;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Warns early that the conntrack table is filling up. Nothing else would explain why new connections fail.</summary>
/// <param name="state">The node's current state.</param>
/// <param name="runDirectory">The directory of ovs-vswitchd's control socket.</param>
internal sealed class ConntrackWatch(Func<NodeState> state, string runDirectory, Sysctl sysctl, TimeProvider time, ILogger<ConntrackWatch> log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    /// <summary>Recovery is logged only below this usage ratio, so that the messages do not flap.</summary>
    private const double RecoveryThreshold = 0.8;

    private string? _loggedFault;

    /// <summary>The latest result; null before the first check, and while Open vSwitch does not respond.</summary>
    public ConntrackLoad? Load { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await CheckAsync(cancellationToken);
            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }

    internal async Task CheckAsync(CancellationToken cancellationToken)
    {
        var current = state();
        try
        {
            Load = await Task.Run(() => ConntrackLoad.ReadAsync(current, runDirectory, sysctl, cancellationToken), cancellationToken);
        }
        catch (Exception e) when (e is UnixctlException or SystemCallException)
        {
            // An Open vSwitch outage is reported elsewhere.
            Load = null;
            return;
        }
        if (Load.Fault is { } fault && fault != _loggedFault)
        {
            log.LogWarning("new connections on this node are at risk: {Reason}", fault);
            _loggedFault = fault;
        }
        else if (_loggedFault is not null && Load.Usage < RecoveryThreshold)
        {
            log.LogInformation("the conntrack table is below {Percent}% of its limit again", RecoveryThreshold * 100);
            _loggedFault = null;
        }
    }
}
