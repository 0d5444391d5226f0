using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>
/// The DNS resolvers whose answers count for policy rules with domain names, by the addresses that pods query. Lives on the event loop.
/// </summary>
internal sealed class TrustedResolvers : IAgentPart
{
    private static readonly TimeSpan s_listTimeout = TimeSpan.FromSeconds(2), s_hostInterval = TimeSpan.FromSeconds(5);

    private readonly DnsOptions _options;
    private readonly Func<IEnumerable<IpAddress>> _readHostResolvers;
    private readonly TimeProvider _time;
    private readonly SharedInformer<ServiceObject, IpAddress[]>? _services;
    private bool _isStarted;
    private ImmutableArray<IpAddress> _fromJournal = [];
    private (ImmutableArray<IpAddress> Addresses, long? At) _hostResolvers = ([], null);

    /// <param name="readHostResolvers">Reads the addresses of a resolver on this node.</param>
    /// <param name="watches">Null without Kubernetes.</param>
    public TrustedResolvers(DnsOptions options, Func<IEnumerable<IpAddress>> readHostResolvers, TimeProvider time, ServiceWatches? watches = null)
    {
        (_options, _readHostResolvers, _time) = (options, readHostResolvers, time);
        if (watches is not null && options.DetectsResolvers)
            _services = new(watches.Services, service => IsClusterDns(service.Metadata) ? ClusterIpsOf(service) : null);
    }

    public ImmutableArray<IpAddress> All =>
        !_isStarted ? _options.Resolvers : [.. _options.Resolvers.Concat(ClusterResolvers).Concat(HostResolvers()).Distinct()];

    private IEnumerable<IpAddress> ClusterResolvers =>
        _services is null ? [] : _services.HasSynced ? _services.Objects.Values.SelectMany(a => a) : _fromJournal;

    /// <summary>Reads the addresses of the node's DNS cache.</summary>
    /// <remarks>NodeLocal DNSCache puts its addresses on a dummy interface, whose name differs between versions.</remarks>
    public static IEnumerable<IpAddress> ReadNodeLocalDnsAddresses()
    {
        try
        {
            using var netlink = RouteNetlink.Open();
            return (netlink.FindLink("nodelocaldns") ?? netlink.FindLink("node-local-dns")) is { } link
                ? [.. netlink.ListAddresses(link.Index).Where(a => !a.Address.IsIPv6LinkLocal).Select(a => IpAddress.From(a.Address))] : [];
        }
        catch (NetlinkException)
        {
            // The interface was deleted meanwhile.
            return [];
        }
    }

    public bool Contains(IpAddress resolver) =>
        _options.Resolvers.Contains(resolver) || ClusterResolvers.Contains(resolver) || HostResolvers().Contains(resolver);

    public Task RunAsync(CancellationToken cancellationToken) =>
        _services?.RunAsync(cancellationToken) ?? Task.Delay(Timeout.InfiniteTimeSpan, _time, cancellationToken);

    /// <summary>Waits briefly for the cluster's DNS Service. Call it once.</summary>
    /// <param name="fromJournal">The resolvers of the journal's valid answers. They stand in for the Service's addresses until it has been read.</param>
    public async Task StartAsync(IEnumerable<IpAddress> fromJournal, CancellationToken cancellationToken)
    {
        _fromJournal = [.. fromJournal.Distinct()];
        _isStarted = true;
        if (_services is not null && _fromJournal.IsEmpty)
            await _services.Changed.UntilAsync(() => _services.HasSynced, s_listTimeout, _time, cancellationToken);
    }

    /// <summary>kubeadm, k3s, RKE2, Kubespray, Talos and the large clouds label their DNS Service like this, whatever its name.</summary>
    private static bool IsClusterDns(ObjectMeta service) => service.Namespace == "kube-system" && service.Labels?.GetValueOrDefault("k8s-app") == "kube-dns";

    private static IpAddress[] ClusterIpsOf(ServiceObject service) =>
        [.. (service.Spec?.ClusterIPs ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>()];

    private ImmutableArray<IpAddress> HostResolvers()
    {
        if (_options.DetectsResolvers && (_hostResolvers.At is not { } at || _time.GetElapsedTime(at) >= s_hostInterval))
            _hostResolvers = ([.. _readHostResolvers()], _time.GetTimestamp());
        return _hostResolvers.Addresses;
    }
}
