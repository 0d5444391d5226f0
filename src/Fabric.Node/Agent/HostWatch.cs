using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.History;
using Fabric.Linux;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Monitors the host's addresses and conntrack table, on which pod connections depend.</summary>
internal sealed class HostWatch(NodeProjection projection, IEntityHost host, HostNetworkWatch hostNetwork,
    NodeOptions options, TimeProvider time, ILoggerFactory loggers) : IAgentPart, IStatusSource
{
    private readonly NodeAddressReconciler _addresses = new(LocalAddresses.Read, projection, host, time, loggers.CreateLogger<NodeAddressReconciler>());
    private readonly ConntrackWatch _conntrack = new(() => projection.State, options.OvsRunDir, new Sysctl(options.SysctlDir), time,
        loggers.CreateLogger<ConntrackWatch>());

    public ConntrackLoad? Conntrack => _conntrack.Load;

    public AgentStatus AddTo(AgentStatus status) => status with { Conntrack = Conntrack };

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        hostNetwork.Changed += _addresses.Wake;
        try
        {
            await TaskGroup.RunAsync(token => [_addresses.RunAsync(token), _conntrack.RunAsync(token)], cancellationToken);
        }
        finally
        {
            hostNetwork.Changed -= _addresses.Wake;
        }
    }
}
