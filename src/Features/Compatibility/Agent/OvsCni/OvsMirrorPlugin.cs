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
internal sealed class OvsMirrorPlugin(
    IEntityHost host, NodeProjection projection, IUserBridges bridges, UserBridgeReconciler reconciler, OvsCache? cache = null)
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
        var (attachment, config) = (request.Attachment!.Value, request.Configuration.Mirrors!);
        if (request.Configuration.PrevResult is null)
            return CniErrors.InvalidConfiguration("prevResult", null, "the result of a plugin of type ovs, before this one in the list", request.Correlation);
        var managed = ManagedPort(attachment);
        if (managed is not null && await reconciler.RepairAsync(managed, cancellationToken) is { } fault)
            return CniErrors.PortFailed(managed.Request!.HostInterface.Value, fault, request.Correlation);
        if (await FindAsync(request, managed, cancellationToken) is not { } located || located.Bridge.Name != config.Bridge)
        {
            return CniErrors.InvalidConfiguration("bridge", $"\"{config.Bridge}\"",
                $"the bridge of {attachment}, which has no port on {config.Bridge}", request.Correlation);
        }
        if (FindConflict(config, located) is (var mirror, var reason))
        {
            // This is ovs-cni's error text, which its users' scripts match.
            return CniErrors.Create(
                CniErrorCode.InvalidConfiguration, $"cannot attach port {located.Port.Uuid} to mirror {mirror}{reason}", request.Correlation);
        }
        ImmutableArray<string> removeFrom = [];
        if (managed is not null)
        {
            // A repeated ADD may name other mirrors.
            removeFrom = [.. RolesOf(managed, config.IsConsumer).Except(config.Roles).Select(u => u.Name)];
            if (await RecordAsync(request, managed, config.Roles) is { } refusal)
                return refusal;
        }
        await bridges.UpdateMirrorsAsync(
            located.Database, new MirrorChange(located.Bridge.Name, located.Port.Name, config.IsConsumer, config.Roles, removeFrom), cancellationToken);
        if (cache is not null)
            await cache.WriteMirrorsAsync(attachment, config.IsConsumer, request.Configuration.PrevResult);
        return null;
    }

    private async Task<CniError?> DelAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var (attachment, config) = (request.Attachment!.Value, request.Configuration.Mirrors!);
        var managed = ManagedPort(attachment);
        var isCached = cache is not null && await cache.HasMirrorsAsync(attachment, config.IsConsumer);
        try
        {
            if (await FindAsync(request, managed, cancellationToken) is { } located)
            {
                var names = config.Roles.Select(u => u.Name);
                if (managed is not null)
                    names = names.Union(RolesOf(managed, config.IsConsumer).Select(u => u.Name));
                await bridges.UpdateMirrorsAsync(
                    located.Database, new MirrorChange(located.Bridge.Name, located.Port.Name, config.IsConsumer, [], [.. names]), cancellationToken);
            }
        }
        catch (SwitchException) when (managed is null && !isCached)
        {
            // Nothing was attached: a failed ADD is followed by a DEL, which must succeed.
        }
        if (managed is not null && await RecordAsync(request, managed, []) is { } refusal)
            return refusal;
        if (cache is not null)
            await cache.DeleteMirrorsAsync(attachment, config.IsConsumer);
        return null;
    }

    private async Task<CniError?> CheckAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var (attachment, config) = (request.Attachment!.Value, request.Configuration.Mirrors!);
        if (await FindAsync(request, ManagedPort(attachment), cancellationToken) is not { } located)
            return CniErrors.UnknownContainer(attachment, request.Configuration.Network, request.Correlation);
        string[] missing =
            [.. config.Roles.Where(role => !located.Bridge.Mirrors.Any(m => m.HasRoles(located.Port.Name, role)))
                .Select(role => $"the port is not in mirror {role}")];
        return missing.Length > 0 ? CniErrors.AttachmentDiffers(attachment, missing, request.Correlation) : null;
    }

    /// <summary>Why the port can't be added to the mirrors, in ovs-cni's wording; null if it can.</summary>
    private static (string Mirror, string Reason)? FindConflict(OvsMirrors config, LocatedPort located)
    {
        if (config.Roles.FirstOrDefault(u => u is { Ingress: false, Egress: false, Output: false }) is { } empty)
            return (empty.Name, ": a mirror producer must have either a ingress or an egress or both");
        return config.IsConsumer && located.Bridge.Mirrors.FirstOrDefault(m =>
                m.Output is not null && m.Output != located.Port.Name && config.Roles.Any(u => u.Name == m.Name)) is { } taken
            ? (taken.Name, $" because there is already another port. Error: {taken.Output} gets the copies, and only one port can")
            : null;
    }

    /// <summary>The attachment, if Fabric created its port.</summary>
    private PortState? ManagedPort(AttachmentId attachment) =>
        projection.State.Ports.GetValueOrDefault(attachment) is { Stage: PortStage.Ready, Request.UserBridge: not null } port ? port : null;

    /// <summary>The port's mirror roles that the given plugin, producer or consumer, has assigned.</summary>
    private static IEnumerable<PortMirrorRole> RolesOf(PortState managed, bool isConsumer) =>
        (managed.Request!.UserBridge!.Mirrors ?? []).Where(u => u.Output == isConsumer);

    private async Task<LocatedPort?> FindAsync(CniRequest request, PortState? managed, CancellationToken cancellationToken)
    {
        var database = managed is not null ? managed.Request!.UserBridge!.Database : request.Configuration.Mirrors!.Database;
        var ifName = request.Attachment!.Value.IfName;
        return (await bridges.ReadAsync(database, cancellationToken)).Values
            .SelectMany(b => b.Ports.Select(p => new LocatedPort(database, b, p)))
            .FirstOrDefault(p => managed is not null ? p.Port.Name == managed.Request!.HostInterface.Value : p.Port.BelongsTo(request.NetNsPath, ifName));
    }

    /// <summary>Journals the mirror roles that the calling plugin, producer or consumer, has assigned to the port.</summary>
    private async Task<CniError?> RecordAsync(CniRequest request, PortState managed, ImmutableArray<PortMirrorRole> roles)
    {
        var isConsumer = request.Configuration.Mirrors!.IsConsumer;
        var reply = await host.AskPortAsync(request, new SetMirrors(managed.Attempt, [.. RolesOf(managed, !isConsumer), .. roles]), AskTimeout);
        return reply is AskResult.Replied ? null : CniErrors.TryAgainLater($"the mirrors can't be journalled: {reply}", request.Correlation);
    }

    private sealed record LocatedPort(string Database, UserBridge Bridge, PortOnBridge Port);
}
