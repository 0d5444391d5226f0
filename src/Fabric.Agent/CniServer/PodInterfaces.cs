using System.Collections.Immutable;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>
/// Adds, checks and deletes the interface that the runtime requests, together with the secondary interfaces from the pod's annotations. Each is a separate
/// attachment, and goes to the plugin that serves it.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class PodInterfaces(
    IEnumerable<IInterfacePlugin> plugins, NodeProjection projection, Sandboxes sandboxes, Detacher detacher, UnjournalledDetacher unjournalled,
    Func<CniSettings> settings)
{
    private readonly PendingAdds _addsInProgress = new();

    public IInterfacePlugin PluginOf(CniRequest request) => plugins.Single(plugin => plugin.Serves(request.Configuration));

    /// <summary>Whether an ADD with secondary interfaces is in progress for this attachment.</summary>
    public bool IsAdding(AttachmentId primary) => _addsInProgress.IsInProgress(primary);

    /// <summary>Creates the requested interface and its secondary interfaces. If one of them fails, all are rolled back.</summary>
    public async Task<(CniResult? Result, CniError? Error)> AddAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        if (request is not { Annotations.Interfaces: { } annotations, Args.Pod: { } pod } || !CreatesSecondaries(request))
            return await AddOneAsync(request, sandbox, ipam, cancellationToken);
        var (requested, invalid) = SecondaryInterfaceReader.Read(annotations, pod, attachment.IfName, request.Correlation);
        if (requested is null)
            return (null, invalid);
        using var addLock = await _addsInProgress.LockAsync(attachment, cancellationToken);
        var created = new List<CniRequest>();
        var primary = WithPrimarySettings(request, requested);
        // The kernel keeps the first of two default routes, so the interface that should have the default route comes first.
        var withDefaultRoute = requested.Secondaries.Where(o => o.IsDefaultGateway).ToArray();
        var error = await AttachAllAsync(withDefaultRoute);
        CniResult? result = null;
        if (error is null)
        {
            var isNew = !projection.State.Ports.ContainsKey(attachment);
            (result, error) = await AddOneAsync(primary, sandbox, ipam, cancellationToken);
            if (error is null && isNew)
                created.Add(primary);
        }
        error ??= await AttachAllAsync(requested.Secondaries.Except(withDefaultRoute));
        if (error is null && addLock.IsDetached)
            error = CniErrors.TryAgainLater($"{attachment} was detached while being attached", request.Correlation);
        if (error is null)
            return (result, null);
        await Task.WhenAll(created.Select(m => UndoAsync(m, sandbox)));
        if (ipam is not null && created.Contains(primary))
            await ipam.UndoAsync(cancellationToken);
        return (null, error);

        async Task<CniError?> AttachAllAsync(IEnumerable<SecondaryInterface> secondary)
        {
            var requests = secondary.Select(f => (Secondary: f, Request: RequestOf(f, request))).ToArray();
            var isNew = requests.Select(r => !projection.State.Ports.ContainsKey(r.Request.Attachment!.Value)).ToArray();
            var errors = await Task.WhenAll(requests.Select(r => AttachAsync(r.Secondary, r.Request, sandbox, cancellationToken)));
            created.AddRange(requests.Where((_, i) => errors[i] is null && isNew[i]).Select(r => r.Request));
            return Array.Find(errors, e => e is not null);
        }
    }

    /// <summary>Checks the requested interface and its secondary interfaces.</summary>
    public async Task<CniError?> CheckAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var error = await PluginOf(request).CheckAsync(request, sandbox, ipam, cancellationToken);
        foreach (var secondary in SecondariesOf(request.Attachment!.Value))
        {
            var secondaryRequest = RequestOf(secondary, request);
            error ??= await PluginOf(secondaryRequest).CheckAsync(secondaryRequest, sandbox, null, cancellationToken);
        }
        return error;
    }

    /// <summary>Removes the requested interface and its secondary interfaces, concurrently.</summary>
    public async Task<CniError?> DelAsync(CniRequest request, Sandbox? sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        _addsInProgress.MarkDetached(attachment);
        var secondaryDeletions = SecondariesOf(attachment).Select(DelSecondaryAsync).ToArray();
        var error = await PluginOf(request).DelAsync(request, sandbox, ipam, cancellationToken);
        foreach (var deletion in secondaryDeletions)
            error = await deletion is { } failure ? error ?? failure : error;
        return error;

        async Task<CniError?> DelSecondaryAsync(AttachmentId secondary)
        {
            using var registration = sandbox is null ? null : sandboxes.Register(secondary, sandbox);
            var secondaryRequest = RequestOf(secondary, request);
            return await PluginOf(secondaryRequest).DelAsync(secondaryRequest, sandbox, null, cancellationToken);
        }
    }

    /// <summary>The attachment that the runtime knows. For a secondary interface, that is the one whose ADD created it.</summary>
    public static AttachmentId PrimaryOf(PortEvent.AttachmentRequested request) =>
        request.Attachment with { IfName = request.OwnerInterface ?? request.Attachment.IfName };

    private async Task<(CniResult? Result, CniError? Error)> AddOneAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var attachment = request.Attachment!.Value;
        // The journal still says that the attachment is ready, and will soon say that it is detached. A success now would not last.
        if (unjournalled.IsPending(attachment))
        {
            return (null, CniErrors.TryAgainLater(
                $"{attachment} was detached while the journal could not be written, and the detachment is not in the journal yet", request.Correlation));
        }
        return await PluginOf(request).AddAsync(request, sandbox, ipam, cancellationToken);
    }

    private ImmutableArray<AttachmentId> SecondariesOf(AttachmentId primary) =>
    [
        .. projection.State.Ports.Where(p => p.Key.Container == primary.Container && p.Value.Request!.OwnerInterface == primary.IfName).Select(p => p.Key),
    ];

    /// <summary>Whether this ADD creates the secondary interfaces: it is for the primary interface, or another plugin provides that interface.</summary>
    private bool CreatesSecondaries(CniRequest request) => request.Attachment!.Value.IfName.Value == PodAnnotations.PrimaryInterface
        || request.Configuration.Type == PodAnnotations.SecondaryType
            && !projection.State.Ports.ContainsKey(request.Attachment.Value with { IfName = new InterfaceName(PodAnnotations.PrimaryInterface) });

    /// <summary>The runtime's request, completed with the annotations' settings for the primary interface.</summary>
    private CniRequest WithPrimarySettings(CniRequest request, RequestedInterfaces requested)
    {
        var configuration = request.Configuration;
        if (requested.Primary is { } primary)
        {
            var (mac, ips) = (configuration.Mac ?? primary.Mac, configuration.Ips);
            if (ips.IsEmpty && configuration.Ipam is null && primary.Address is { } address)
                ips = [address];
            configuration = configuration with { Mac = mac, Ips = ips, Digest = primary.Digest(configuration.Digest) };
        }
        // Even if the default route uses another interface, the cluster is still reached through the primary interface.
        var defaultRouteFamilies = requested.Secondaries.SelectMany(o => o.DefaultRoutes).Select(r => r.Destination.IsV6).ToHashSet();
        var cluster = settings().ClusterDestinations.Where(c => defaultRouteFamilies.Contains(c.IsV6)).Select(c => new RequestedRoute(c, null));
        return request with { Configuration = configuration, Routes = [.. requested.PrimaryRoutes, .. cluster] };
    }

    private static CniRequest RequestOf(AttachmentId secondary, CniRequest request) =>
        request with { Attachment = secondary, Configuration = request.Configuration with { Extension = null } };

    private static CniRequest RequestOf(SecondaryInterface secondary, CniRequest request) => request with
    {
        Attachment = request.Attachment!.Value with { IfName = secondary.Name },
        PrimaryInterface = request.Attachment.Value.IfName,
        Routes = secondary.AllRoutes,
        Configuration = request.Configuration with
        {
            VirtualNetwork = secondary.Network,
            // Secondary interfaces are on Fabric's networks, regardless of the primary interface's network.
            Ipam = null,
            Extension = null,
            Runtime = RuntimeConfig.None,
            Mac = secondary.Mac,
            Ips = secondary.Address is { } address ? [address] : [],
            Digest = secondary.Digest(request.Configuration.Digest),
        },
    };

    private async Task<CniError?> AttachAsync(SecondaryInterface secondary, CniRequest request, Sandbox sandbox, CancellationToken cancellationToken)
    {
        using var registration = sandboxes.Register(request.Attachment!.Value, sandbox);
        var (_, error) = await AddOneAsync(request, sandbox, null, cancellationToken);
        if (error is null)
            return null;
        var field = error.Code switch
        {
            CniErrorCode.InvalidConfiguration => ".name",
            CniErrorCode.AddressUnavailable => ".ipAddress",
            CniErrorCode.InterfaceExists => ".interface",
            _ => "",
        };
        var owner = error.Code == CniErrorCode.AddressUnavailable ? AddressOwnerOf(secondary) : null;
        return CniErrors.WithLocation(secondary.Location + field, owner is null ? error : error with { Message = $"{error.Message}, of pod {owner}" });
    }

    /// <summary>The pod on this node that already has the address requested for an interface.</summary>
    private PodRef? AddressOwnerOf(SecondaryInterface secondary) => projection.State.Ports.Values
        .FirstOrDefault(p => p.Request!.Virtual?.Network == secondary.Network && p.Addresses.Any(a => a.Address == secondary.Address))?.Request!.Pod;

    private async Task UndoAsync(CniRequest created, Sandbox sandbox)
    {
        using var registration = sandboxes.Register(created.Attachment!.Value, sandbox);
        await detacher.DetachAsync(created, "another interface of the pod could not be attached");
    }
}
