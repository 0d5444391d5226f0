using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// Handles CNI calls for the Linen plugin, which is chained after the <c>bridge</c> plugin and connects its pods across nodes. Lives on the event loop.
/// </summary>
/// <param name="ownBridge">Fabric's own bridge.</param>
public sealed class LinenService(LinenBridges bridges, NodeProjection projection, string ownBridge, ILogger<LinenService> log, TimeProvider time)
    : IAgentPart, IChainedPlugin
{
    /// <summary>Open vSwitch answers within milliseconds unless it is not running.</summary>
    private static readonly TimeSpan OvsTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How soon the bridges are reconnected after an external change has disconnected them.</summary>
    private static readonly TimeSpan RepairInterval = TimeSpan.FromSeconds(5);

    private readonly ChangeSignal _wake = new();

    public bool Serves(CniConfiguration configuration) => configuration.Type == LinenConfiguration.Type;

    public async Task<CniResultFrame> HandleAsync(CniRequest request, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(OvsTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        CniError error;
        try
        {
            return await DispatchAsync(request, linked.Token);
        }
        catch (SwitchException e)
        {
            error = e.IsTransient ? CniErrors.TryAgainLater($"{e.Operation}: {e.Message}", request.Correlation)
                : CniErrors.PortFailed(LinenConfiguration.Type, e.Message, request.Correlation);
        }
        catch (NetlinkException e)
        {
            error = CniErrors.InputOutput("joining the bridges", e.Message, request.Correlation);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            error = CniErrors.TryAgainLater($"Open vSwitch did not answer within {OvsTimeout.TotalSeconds:0} s", request.Correlation);
        }
        return CniReply.Failed(error, request.Configuration.CniVersion);
    }

    /// <summary>Tracks the cluster's members and repairs external changes, until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var tunnels = projection.State.Tunnels;
        void WakeIfChanged()
        {
            if (!ReferenceEquals(tunnels, projection.State.Tunnels))
                _wake.Raise();
        }
        projection.Changed += WakeIfChanged;
        try
        {
            string? lastError = null;
            while (true)
            {
                tunnels = projection.State.Tunnels;
                try
                {
                    if (bridges.ListRequirements().Any())
                        await bridges.RepairAsync(PeerAddresses(), cancellationToken);
                    lastError = null;
                }
                catch (Exception e) when (e is SwitchException or NetlinkException)
                {
                    // An Open vSwitch outage is reported elsewhere.
                    if (e is not SwitchException { IsTransient: true } && lastError != e.Message)
                        log.LogWarning("the bridges of the linen plugin can't be reconciled: {Reason}", lastError = e.Message);
                }
                await _wake.NextAsync(RepairInterval, time, cancellationToken);
            }
        }
        finally
        {
            projection.Changed -= WakeIfChanged;
        }
    }

    private async Task<CniResultFrame> DispatchAsync(CniRequest request, CancellationToken cancellationToken)
    {
        switch (request.Command)
        {
            case CniCommand.Add or CniCommand.Check:
                var (config, error) = LinenConfiguration.Read(request, ownBridge);
                if (config is null)
                    return Failed(request, error!);
                if (!IsBridge(config.LinuxBridge.Value))
                {
                    return Failed(request, CniErrors.InvalidConfiguration("prevResult.interfaces", $"\"{config.LinuxBridge}\"",
                        "a Linux bridge of this node: put linen after the plugin \"bridge\" in the list of plugins", request.Correlation));
                }
                if (request.Command == CniCommand.Check && bridges.ListRequirements().All(n => n.Attachment != request.Attachment))
                    return Failed(request, CniErrors.UnknownContainer(request.Attachment!.Value, request.Configuration.Network, request.Correlation));
                await bridges.AttachAsync(config.OvsBridge.Value, request.Attachment!.Value,
                    new LinenRequirement(request.Configuration.Network, config.LinuxBridge, config.Vteps, config.Controller),
                    PeerAddresses(), cancellationToken);
                return request.Command == CniCommand.Check ? CniReply.Done
                    : CniReply.Added(request.Configuration.PrevResult!, request.Configuration.CniVersion);
            case CniCommand.Del:
                await bridges.DetachAsync(request.Attachment!.Value, cancellationToken);
                return CniReply.Done;
            case CniCommand.Gc:
                var valid = request.ValidAttachments.ToHashSet();
                foreach (var (_, attachment, requirement) in bridges.ListRequirements().ToArray())
                {
                    if (requirement.Network == request.Configuration.Network && !valid.Contains(attachment))
                        await bridges.DetachAsync(attachment, cancellationToken);
                }
                return CniReply.Done;
            default:
                // STATUS: this call throws while Open vSwitch does not answer.
                _ = bridges.ListRequirements();
                return CniReply.Done;
        }
    }

    private static CniResultFrame Failed(CniRequest request, CniError error) => CniReply.Failed(error, request.Configuration.CniVersion);

    private static bool IsBridge(string name)
    {
        using var netlink = RouteNetlink.Open();
        return netlink.FindLink(name) is { Kind: "bridge" };
    }

    /// <summary>One address of each other node.</summary>
    private ImmutableArray<IpAddress> PeerAddresses() =>
        [.. projection.State.Tunnels.Values.Where(t => !t.Vteps.IsEmpty).Select(t => t.Vteps[0]).Distinct().Order()];
}
