using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Linux.Pods;
using Fabric.Linux.Route;
using Fabric.Messages;
using Microsoft.Extensions.Logging;
using static Fabric.Datapath.Drivers.KernelCall;
using PodRoute = Fabric.Messages.PodRoute;

namespace Fabric.Datapath.Drivers;

/// <summary>The kernel of this node, through blocking netlink and nftables calls.</summary>
/// <remarks>Thread-safe; the work runs on pool threads, never on the event loop.</remarks>
public sealed class LinuxKernel : IKernel, IDisposable
{
    /// <summary>The link group of the host ends of pods' veth pairs that are in use. It identifies a link that a crash left without an alias.</summary>
    public const uint HostGroup = 0xFAB1;

    private readonly RouteNetlink _host = RouteNetlink.Open();
    private readonly PodLink _links;
    private readonly LinkReaper _linkReaper;
    private readonly HostConnections _hostConnections = HostConnections.Open();
    private readonly ConnectionReaper _connectionReaper;
    private readonly IngressDrop _ingressDrop = IngressDrop.Open();
    private readonly GatewayDevice _gateway;
    private readonly HostLinks _hostLinks;
    private readonly NetworkNamespace _hostNamespace = NetworkNamespace.Open("/proc/thread-self/ns/net");
    private readonly VfLinks _vfLinks;
    private readonly ChangeMonitor _monitor = ChangeMonitor.Open();
    private readonly bool _isUserspace;

    /// <summary>Whether any pod's link may need an <see cref="IngressDrop"/> rule.</summary>
    private volatile bool _usesIngressDrop;

    /// <param name="isUserspace">
    /// Whether the datapath is in userspace. The host stack must then ignore packets meant for Open vSwitch, and checksum offload must be off.
    /// </param>
    /// <param name="sysctl">Writable, under <c>net/</c> at least.</param>
    /// <param name="log">Receives the failures of background work, which has no caller to report to.</param>
    /// <param name="beforeSysctlChange">Called on a pool thread before each of the host's sysctls is changed.</param>
    public LinuxKernel(bool isUserspace, Sysctl sysctl, ILogger log, Action<SysctlChange>? beforeSysctlChange = null)
    {
        _links = new PodLink(_host, sysctl);
        _linkReaper = new LinkReaper(_host, log);
        _connectionReaper = new ConnectionReaper(_hostConnections, log);
        _isUserspace = _usesIngressDrop = isUserspace;
        // Create the table at startup rather than with the first pod, so that attaching and detaching a pod leaves the host unchanged.
        if (isUserspace)
            _ingressDrop.MakeTable();
        _gateway = new GatewayDevice(_host, sysctl, _hostConnections, isUserspace, beforeSysctlChange);
        _hostLinks = new HostLinks(_host, _ingressDrop, isUserspace);
        _vfLinks = new VfLinks(_host, _hostNamespace, _links, new PciFunctions());
        _linkReaper.Reap();
    }

    public Task<PodLinkResult> AttachAsync(PodLinkRequest request, Sandbox sandbox, CancellationToken cancellationToken) =>
        RunAsync("attach", () =>
        {
            var spec = SpecOf(request, sandbox);
            var created = request.Function is { } function ? _vfLinks.Attach(spec, request.Attachment, function) : _links.Attach(spec);
            if (request.IsUserspace ?? _isUserspace)
            {
                _usesIngressDrop = true;
                _ingressDrop.Add(request.HostInterface.Value);
            }
            return new PodLinkResult(
                created.HostIndex, MacAddress.From(created.HostMac), created.PodIndex, MacAddress.From(created.PodMac), created.MtuBytes,
                created.RoutesLeftOut.Count == 0
                    ? null
                    : [.. created.RoutesLeftOut.Select(r => new PodRoute(CidrOf(r.Destination), r.Gateway is { } g ? IpAddress.From(g) : null))]);
        }, cancellationToken);

    public async Task AnnounceAsync(PodLinkRequest request, Sandbox sandbox, Task forwarding, CancellationToken cancellationToken)
    {
        using var announcer = await RunAsync("announce", () => PodAnnouncer.Open(NamespaceOf(sandbox), request.Attachment.IfName.Value), cancellationToken);
        await forwarding;
        await RunAsync("announce", () =>
        {
            announcer.Announce([.. request.Addresses.Select(a => a.Address.ToIPAddress())]);
            return true;
        }, cancellationToken);
    }

    public Task<IAsyncEnumerable<MacAddress>> WatchMacAsync(
        AttachmentId attachment, Sandbox sandbox, CancellationToken cancellationToken) =>
        RunAsync("watch the MAC", () => ReadMacsAsync(LinkMonitor.OpenIn(NamespaceOf(sandbox)), attachment.IfName.Value), cancellationToken);

    public Task DetachAsync(
        AttachmentId attachment, InterfaceName hostInterface, Sandbox? sandbox, CancellationToken cancellationToken) =>
        RunAsync("detach", () =>
        {
            var alias = LinkAlias.Of(attachment);
            var isMarked = false;
            // Remove the host end first: after a crash, an attachment that still has it counts as intact. A representor belongs to the NIC, so only
            // its alias is cleared. ReleaseVfAsync returns the VF.
            if (_host.FindLink(hostInterface.Value) is { } representor && representor.Alias == LinkAlias.OfRepresentor(attachment))
                _host.ChangeLink(representor.Index, new LinkChange { Alias = "" });
            // A crash may have left the link without an alias. Its name belongs to this attachment alone.
            else if (_host.FindLink(hostInterface.Value) is { } link
                && (link.Alias == alias || link is { Alias: "", Group: HostGroup }))
            {
                isMarked = sandbox is not null && link.Alias == alias;
                if (isMarked)
                    _linkReaper.MarkForDeletion(link);
                else
                    // The pod's end can't be renamed, so its name is free only once the pair is deleted.
                    _host.DeleteLink(link.Index);
            }
            try
            {
                if (sandbox is not null)
                    PodLink.Tombstone(NamespaceOf(sandbox), attachment.IfName.Value, alias);
            }
            finally
            {
                if (isMarked)
                    _linkReaper.Reap();
            }
            if (_usesIngressDrop)
                _ingressDrop.Remove(hostInterface.Value);
            return true;
        }, cancellationToken);

    public Task<VfLookup> FindVfAsync(string address, CancellationToken cancellationToken) =>
        RunAsync("look for a virtual function", () => _vfLinks.Find(address), cancellationToken);

    public Task ReleaseVfAsync(AssignedVf assigned, Sandbox? sandbox, CancellationToken cancellationToken) =>
        RunAsync("return a virtual function", () =>
        {
            if (_usesIngressDrop)
                _ingressDrop.Remove(assigned.Representor.Value);
            _vfLinks.Release(assigned, sandbox is null ? null : NamespaceOf(sandbox));
            return true;
        }, cancellationToken);

    public Task DeleteForeignLinkAsync(InterfaceName hostInterface, CancellationToken cancellationToken) =>
        RunAsync("delete a link", () => _host.FindLink(hostInterface.Value) is { Kind: "veth", Alias: "" } link && _host.DeleteLink(link.Index),
            cancellationToken);

    public void FlushConnections(ImmutableArray<IpAddress> addresses) => _connectionReaper.ScheduleFlush(addresses);

    public void FlushOutboundConnections(ImmutableArray<IpAddress> addresses) => _connectionReaper.ScheduleOutboundFlush(addresses);

    public Task<PodLinkStatus?> InspectAsync(AttachmentId attachment, Sandbox sandbox, CancellationToken cancellationToken) =>
        RunAsync("inspect", () => PodLink.Inspect(NamespaceOf(sandbox), attachment.IfName.Value) is { } actual
            ? new PodLinkStatus(
                MacAddress.From(actual.Link.Mac),
                actual.Link.MtuBytes,
                actual.Link.IsUp,
                [.. actual.Addresses.Select(a => new AddressPrefix(IpAddress.From(a.Address), a.PrefixLength))],
                [.. actual.Routes.Select(r => new PodRoute(CidrOf(r.Destination), r.Gateway is { } g ? IpAddress.From(g) : null))])
            : null, cancellationToken);

    public Task<int?> FindMtuAsync(InterfaceName name, CancellationToken cancellationToken) =>
        RunAsync($"read the MTU of {name}", () => _host.FindLink(name.Value)?.MtuBytes, cancellationToken);

    public Task<bool> SetMtuAsync(PortEvent.AttachmentRequested request, int previousMtu, CancellationToken cancellationToken) =>
        KernelCall.RunAsync($"set the MTU of {request.Attachment}", () =>
        {
            using var sandbox = LinuxSandbox.Find(request.Sandbox);
            if (sandbox is null)
                return false;
            using RouteNetlink host = RouteNetlink.Open(), pod = RouteNetlink.OpenIn(sandbox);
            foreach (var (side, name) in new[] { (host, request.HostInterface), (pod, request.Attachment.IfName) })
            {
                if (side.FindLink(name.Value) is { } link && link.MtuBytes == previousMtu)
                    side.ChangeLink(link.Index, new LinkChange { MtuBytes = request.MtuBytes });
            }
            return true;
        }, cancellationToken);

    public Task<ImmutableArray<HostLink>> ListHostLinksAsync(CancellationToken cancellationToken) =>
        RunAsync("list links", () =>
        {
            var all = _host.ListLinks();
            // A VF that is back in the host's namespace no longer belongs to a pod.
            var returned = all.Select(l => LinkAlias.TryParseFunction(l.Alias, out var id) ? id : null).OfType<AttachmentId>().ToHashSet();
            return all.Where(l => l.Group != LinkReaper.RemovalGroup)
                .Select(l => LinkAlias.TryParse(l.Alias, out var id) || LinkAlias.TryParseRepresentor(l.Alias, out id) && !returned.Contains(id.Value)
                    ? new HostLink(new InterfaceName(l.Name), id.Value, l.Index)
                    : null)
                .OfType<HostLink>()
                .ToImmutableArray();
        }, cancellationToken);

    public Task<ImmutableArray<HostLinkRepair>> RepairLinksAsync(
        ImmutableArray<HostLinkRequest> desired, CancellationToken cancellationToken) =>
        RunAsync("repair pods' links", () =>
        {
            _usesIngressDrop |= desired.Any(w => w.IsUserspace == true);
            return _hostLinks.Repair(desired);
        }, cancellationToken);

    public async Task WatchAsync(Action changed, CancellationToken cancellationToken)
    {
        try
        {
            await _monitor.RunAsync(changed, cancellationToken);
        }
        catch (NetlinkException e)
        {
            throw new KernelException(RejectionCode.Kernel, "watch the network", e.Message, isTransient: false, e);
        }
    }

    public Task<GatewayResult> ConfigureGatewayAsync(GatewayRequest request, CancellationToken cancellationToken) =>
        RunAsync("configure the gateway", () => _gateway.Configure(request), cancellationToken);

    public Task<ImmutableArray<string>> SolicitNeighborsAsync(ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken) =>
        RunAsync("resolve the peers' MACs", () => NeighborSolicitation.Send(addresses), cancellationToken);

    public void Dispose()
    {
        _ingressDrop.Dispose();
        _monitor.Dispose();
        _gateway.Dispose();
        _connectionReaper.Dispose();
        _hostConnections.Dispose();
        _host.Dispose();
        _hostNamespace.Dispose();
    }

    private PodLinkSpec SpecOf(PodLinkRequest request, Sandbox sandbox) => new()
    {
        Namespace = NamespaceOf(sandbox),
        InterfaceName = request.Attachment.IfName.Value,
        HostInterfaceName = request.HostInterface.Value,
        Attachment = LinkAlias.Of(request.Attachment),
        MtuBytes = request.MtuBytes,
        PathMtuBytes = request.PathMtuBytes,
        Mac = request.Mac.ToPhysical(),
        Addresses = [.. request.Addresses.Select(a => new PodAddress(a.Address.ToIPAddress(), a.PrefixLength))],
        Routes = [.. request.Routes.Select(r => new Fabric.Linux.Pods.PodRoute(
            new IPNetwork(r.Destination.Network.ToIPAddress(), r.Destination.PrefixLength), r.Gateway?.ToIPAddress()))],
        // For a VF, the NIC computes checksums before its embedded switch sees the packet.
        TransmitChecksumOffload = request.Function is not null || !(request.IsUserspace ?? _isUserspace),
        AcceptRouterAdvertisements = request.AcceptsRa,
        HostGroup = HostGroup,
    };

    private static async IAsyncEnumerable<MacAddress> ReadMacsAsync(
        LinkMonitor monitor, string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using (monitor)
        {
            await foreach (var e in monitor.ReadAsync(cancellationToken))
            {
                if (e is LinkEvent.Changed { Link: var link } && link.Name == name)
                    yield return MacAddress.From(link.Mac);
            }
        }
    }

    private static NetworkNamespace NamespaceOf(Sandbox sandbox) => ((LinuxSandbox)sandbox).Namespace;

    private static Cidr CidrOf(IPNetwork network) => new(IpAddress.From(network.BaseAddress), network.PrefixLength);
}
