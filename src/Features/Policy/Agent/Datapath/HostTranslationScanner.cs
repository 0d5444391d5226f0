using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Datapath.Reconcile;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Finds the <see cref="HostTranslation"/>s in the host's conntrack table, from the start until none is left. Lives on the event loop.</summary>
internal sealed class HostTranslationScanner(
    NodeProjection projection, FlowPlan plan, Reconciler reconciler, TimeProvider time, ILogger<HostTranslationScanner> log) : IAgentPart
{
    private static readonly TimeSpan s_syncPollInterval = TimeSpan.FromMilliseconds(500), s_scanInterval = TimeSpan.FromMinutes(1);

    private readonly PolicyFlowSource _policies = plan.Sources.OfType<PolicyFlowSource>().Single();

    private bool AreServicesInPlace => projection.State.ServiceProxy?.HasSynced == true && reconciler.IsInSync;

    /// <summary>The first flows of this agent must have the verdicts already, or they would stall the connections.</summary>
    public Task LoadAsync(CancellationToken cancellationToken) => projection.State.Policies.Pods.IsEmpty ? Task.CompletedTask : ScanAsync(cancellationToken);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Until then, the host may translate further connections.
        while (!AreServicesInPlace)
            await Task.Delay(s_syncPollInterval, time, cancellationToken);
        await ScanAsync(cancellationToken);
        while (true)
        {
            await Task.Delay(_policies.HostTranslations.IsEmpty ? Timeout.InfiniteTimeSpan : s_scanInterval, time, cancellationToken);
            await ScanAsync(cancellationToken);
        }
    }

    private static ImmutableHashSet<HostTranslation> Read(HashSet<IpAddress> pods)
    {
        var found = ImmutableHashSet.CreateBuilder<HostTranslation>();
        using var connections = HostConnections.Open();
        connections.List(report =>
        {
            if (report is not { IsEstablished: true, Entry: { Zone: 0, Protocol: PortRange.Tcp, Original: var original, Reply: var reply } })
                return;
            var client = IpAddress.From(original.Source);
            var dialled = new ConnectionTuple(client, IpAddress.From(original.Destination), PortRange.Tcp, original.DestinationPort);
            var real = new ConnectionTuple(client, IpAddress.From(reply.Source), PortRange.Tcp, reply.SourcePort);
            if (real != dialled && pods.Contains(client))
                found.Add(new HostTranslation(dialled, real));
        });
        return found.ToImmutable();
    }

    private async Task ScanAsync(CancellationToken cancellationToken)
    {
        var pods = projection.State.Ports.Values.SelectMany(port => port.Addresses).Select(address => address.Address).ToHashSet();
        try
        {
            var listed = pods.Count == 0 ? [] : await Task.Run(() => Read(pods), cancellationToken);
            var found = HostTranslation.ReplacedByBridge(listed, projection.State);
            if (found.SetEquals(_policies.HostTranslations))
                return;
            _policies.HostTranslations = found;
            reconciler.Wake();
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            log.LogWarning("the host's connections can't be listed, so rules apply to the Service addresses of those that kube-proxy translates: {Reason}",
                e.Message);
        }
    }
}
