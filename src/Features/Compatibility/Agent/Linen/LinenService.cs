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
public sealed class LinenService(LinenBridges bridges, NodeFold fold, string ownBridge, ILogger<LinenService> log, TimeProvider time)
    : IAgentPart, IChainedPlugin
{
    /// <summary>Open vSwitch answers within milliseconds unless it is not running.</summary>
    private static readonly TimeSpan OvsTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How soon the bridges are reconnected after an external change has disconnected them.</summary>
    private static readonly TimeSpan RepairInterval = TimeSpan.FromSeconds(5);

    private readonly AsyncSignal _wake = new();

    public bool Serves(CniConfiguration configuration) => configuration.Type == LinenConfiguration.Type;

    public async Task<CniResultFrame> HandleAsync(CniRequest request, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(OvsTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        CniError error;
        try
        {
            return await AnswerAsync(request, either.Token);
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
        var tunnels = fold.State.Tunnels;
        void WakeIfChanged()
        {
            if (!ReferenceEquals(tunnels, fold.State.Tunnels))
                _wake.Set();
        }
        fold.Changed += WakeIfChanged;
        try
        {
            string? lastError = null;
            while (true)
            {
                tunnels = fold.State.Tunnels;
                try
                {
                    if (bridges.Needs().Any())
                        await bridges.RepairAsync(Members(), cancellationToken);
                    lastError = null;
                }
                catch (Exception e) when (e is SwitchException or NetlinkException)
                {
                    // An Open vSwitch outage is reported elsewhere.
                    if (e is not SwitchException { IsTransient: true } && lastError != e.Message)
                        log.LogWarning("the bridges of the linen plugin can't be reconciled: {Reason}", lastError = e.Message);
                }
                await _wake.WaitAsync(RepairInterval, time, cancellationToken);
            }
        }
        finally
        {
            fold.Changed -= WakeIfChanged;
        }
    }

    private async Task<CniResultFrame> AnswerAsync(CniRequest request, CancellationToken cancellationToken)
    {
        switch (request.Command)
        {
            case CniCommand.Add or CniCommand.Check:
                var (wanted, error) = LinenConfiguration.Read(request, ownBridge);
                if (wanted is null)
                    return Failed(request, error!);
                if (!IsBridge(wanted.LinuxBridge.Value))
                {
                    return Failed(request, CniErrors.InvalidConfiguration("prevResult.interfaces", $"\"{wanted.LinuxBridge}\"",
                        "a Linux bridge of this node: put linen after the plugin \"bridge\" in the list of plugins", request.Correlation));
                }
                if (request.Command == CniCommand.Check && bridges.Needs().All(n => n.Attachment != request.Attachment))
                    return Failed(request, CniErrors.UnknownContainer(request.Attachment!.Value, request.Configuration.Network, request.Correlation));
                await bridges.JoinAsync(wanted.OvsBridge.Value, request.Attachment!.Value,
                    new LinenRequirement(request.Configuration.Network, wanted.LinuxBridge, wanted.Vteps, wanted.Controller), Members(), cancellationToken);
                return request.Command == CniCommand.Check ? CniReply.Done
                    : CniReply.Added(request.Configuration.PrevResult!, request.Configuration.CniVersion);
            case CniCommand.Del:
                await bridges.LeaveAsync(request.Attachment!.Value, cancellationToken);
                return CniReply.Done;
            case CniCommand.Gc:
                var valid = request.ValidAttachments.ToHashSet();
                foreach (var (_, attachment, need) in bridges.Needs().ToArray())
                {
                    if (need.Network == request.Configuration.Network && !valid.Contains(attachment))
                        await bridges.LeaveAsync(attachment, cancellationToken);
                }
                return CniReply.Done;
            default:
                // Fails while Open vSwitch does not answer.
                _ = bridges.Needs();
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
    private ImmutableArray<IpAddress> Members() =>
        [.. fold.State.Tunnels.Values.Where(t => !t.Vteps.IsEmpty).Select(t => t.Vteps[0]).Distinct().Order()];
}
