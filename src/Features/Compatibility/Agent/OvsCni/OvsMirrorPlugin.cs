using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Compatibility.Agent;

/// <summary>Handles CNI calls for ovs-cni's mirror plugins. They add the port created by the chain's first plugin to mirrors, or remove it.</summary>
/// <remarks>
/// Lives on the event loop. As with ovs-cni, only these calls change a mirror, so an operator's changes are preserved. The mirror roles are journalled with
/// the port, because they are lost if the port is lost. The port may have been created by ovs-cni.
/// </remarks>
/// <param name="cache">The cache that ovs-cni reads on DEL; null if there is none.</param>
internal sealed class OvsMirrorPlugin(IEntityHost host, NodeFold fold, IUserBridges bridges, UserBridgeReconciler reconciler, OvsCache? cache = null)
    : IChainedPlugin
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(5);

    public bool Serves(CniConfiguration configuration) => configuration.Mirrors is not null;

    public async Task<CniResultFrame> HandleAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var version = request.Configuration.CniVersion;
        try
        {
            var error = request.Command switch
            {
                CniCommand.Add => await AddAsync(request, cancellationToken),
                CniCommand.Del => await DelAsync(request, cancellationToken),
                CniCommand.Check => await CheckAsync(request, cancellationToken),
                // The port's own plugin handles these commands: a mirror exists as long as it has ports.
                _ => null,
            };
            return error is not null ? CniReply.Failed(error, version)
                : request.Command == CniCommand.Add ? CniReply.Added(request.Configuration.PrevResult!, version)
                : CniReply.Done;
        }
        catch (SwitchException e)
        {
            return CniReply.Failed(CniErrors.TryAgainLater(e.Message, request.Correlation), version);
        }
    }

    private async Task<CniError?> AddAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var (attachment, wanted) = (request.Attachment!.Value, request.Configuration.Mirrors!);
        if (request.Configuration.PrevResult is null)
            return CniErrors.InvalidConfiguration("prevResult", null, "the result of a plugin of type ovs, before this one in the list", request.Correlation);
        var own = OwnPort(attachment);
        if (own is not null && await reconciler.RepairAsync(own, cancellationToken) is { } fault)
            return CniErrors.PortFailed(own.Request!.HostInterface.Value, fault, request.Correlation);
        if (await FindAsync(request, own, cancellationToken) is not { } place || place.Bridge.Name != wanted.Bridge)
        {
            return CniErrors.InvalidConfiguration("bridge", $"\"{wanted.Bridge}\"",
                $"the bridge of {attachment}, which has no port on {wanted.Bridge}", request.Correlation);
        }
        if (Refusal(wanted, place) is (var mirror, var reason))
        {
            // This is ovs-cni's error text, which its users' scripts match.
            return CniErrors.Make(CniErrorCode.InvalidConfiguration, $"cannot attach port {place.Port.Uuid} to mirror {mirror}{reason}", request.Correlation);
        }
        ImmutableArray<string> left = [];
        if (own is not null)
        {
            // A repeated ADD may name other mirrors.
            left = [.. OwnUses(own, wanted.IsConsumer).Except(wanted.Uses).Select(u => u.Name)];
            if (await RecordAsync(request, own, wanted.Uses) is { } refusal)
                return refusal;
        }
        await bridges.MirrorAsync(
            place.Database, new MirrorChange(place.Bridge.Name, place.Port.Name, wanted.IsConsumer, wanted.Uses, left), cancellationToken);
        if (cache is not null)
            await cache.WriteMirrorsAsync(attachment, wanted.IsConsumer, request.Configuration.PrevResult);
        return null;
    }

    private async Task<CniError?> DelAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var (attachment, wanted) = (request.Attachment!.Value, request.Configuration.Mirrors!);
        var own = OwnPort(attachment);
        var isCached = cache is not null && await cache.HasMirrorsAsync(attachment, wanted.IsConsumer);
        try
        {
            if (await FindAsync(request, own, cancellationToken) is { } place)
            {
                var names = wanted.Uses.Select(u => u.Name);
                if (own is not null)
                    names = names.Union(OwnUses(own, wanted.IsConsumer).Select(u => u.Name));
                await bridges.MirrorAsync(
                    place.Database, new MirrorChange(place.Bridge.Name, place.Port.Name, wanted.IsConsumer, [], [.. names]), cancellationToken);
            }
        }
        catch (SwitchException) when (own is null && !isCached)
        {
            // Nothing was attached: a failed ADD is followed by a DEL, which must succeed.
        }
        if (own is not null && await RecordAsync(request, own, []) is { } refusal)
            return refusal;
        if (cache is not null)
            await cache.DeleteMirrorsAsync(attachment, wanted.IsConsumer);
        return null;
    }

    private async Task<CniError?> CheckAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var (attachment, wanted) = (request.Attachment!.Value, request.Configuration.Mirrors!);
        if (await FindAsync(request, OwnPort(attachment), cancellationToken) is not { } place)
            return CniErrors.UnknownContainer(attachment, request.Configuration.Network, request.Correlation);
        string[] missing =
            [.. wanted.Uses.Where(use => !place.Bridge.Mirrors.Any(m => m.Has(place.Port.Name, use))).Select(use => $"the port is not in mirror {use}")];
        return missing.Length > 0 ? CniErrors.AttachmentDiffers(attachment, missing, request.Correlation) : null;
    }

    /// <summary>Why the port can't be added to the mirrors, in ovs-cni's wording; null if it can.</summary>
    private static (string Mirror, string Reason)? Refusal(OvsMirrors wanted, Place place)
    {
        if (wanted.Uses.FirstOrDefault(u => u is { Ingress: false, Egress: false, Output: false }) is { } useless)
            return (useless.Name, ": a mirror producer must have either a ingress or an egress or both");
        return wanted.IsConsumer && place.Bridge.Mirrors.FirstOrDefault(m =>
                m.Output is not null && m.Output != place.Port.Name && wanted.Uses.Any(u => u.Name == m.Name)) is { } taken
            ? (taken.Name, $" because there is already another port. Error: {taken.Output} gets the copies, and only one port can")
            : null;
    }

    /// <summary>The attachment, if Fabric created its port.</summary>
    private PortState? OwnPort(AttachmentId attachment) =>
        fold.State.Ports.GetValueOrDefault(attachment) is { Stage: PortStage.Ready, Request.UserBridge: not null } port ? port : null;

    /// <summary>The port's mirror roles that the given plugin, producer or consumer, has assigned.</summary>
    private static IEnumerable<MirrorUse> OwnUses(PortState own, bool isConsumer) =>
        (own.Request!.UserBridge!.Mirrors ?? []).Where(u => u.Output == isConsumer);

    private async Task<Place?> FindAsync(CniRequest request, PortState? own, CancellationToken cancellationToken)
    {
        var database = own is not null ? own.Request!.UserBridge!.Database : request.Configuration.Mirrors!.Database;
        var ifName = request.Attachment!.Value.IfName;
        return (await bridges.ReadAsync(database, cancellationToken)).Values
            .SelectMany(b => b.Ports.Select(p => new Place(database, b, p)))
            .FirstOrDefault(p => own is not null ? p.Port.Name == own.Request!.HostInterface.Value : p.Port.IsOf(request.NetNsPath, ifName));
    }

    /// <summary>Journals the mirror roles that the calling plugin, producer or consumer, has assigned to the port.</summary>
    private async Task<CniError?> RecordAsync(CniRequest request, PortState own, ImmutableArray<MirrorUse> uses)
    {
        var isConsumer = request.Configuration.Mirrors!.IsConsumer;
        var answer = await host.AskPortAsync(request, new SetMirrors(own.Attempt, [.. OwnUses(own, !isConsumer), .. uses]), AskTimeout);
        return answer is AskResult.Replied ? null : CniErrors.TryAgainLater($"the mirrors can't be journalled: {answer}", request.Correlation);
    }

    private sealed record Place(string Database, UserBridge Bridge, PortOnBridge Port);
}
