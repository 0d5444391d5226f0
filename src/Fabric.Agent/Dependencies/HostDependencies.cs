using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Dependencies;

/// <summary>Finds the addresses that this host depends on in its configuration, routes and sockets. A source that can't be read yields none.</summary>
/// <param name="api">Null outside Kubernetes.</param>
public sealed class HostDependencies(NodeOptions options, StateDirectory directory, ILogger<HostDependencies> log, IKubernetesApi? api = null)
{
    /// <summary>With systemd-resolved, the first file names only a local stub.</summary>
    private static readonly string[] s_resolverFiles = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];

    public FileCachedValue<ControlPlaneAddresses> Cache { get; } = new(Path.Combine(directory.Path, "control-plane.json"),
        ControlPlaneJson.Default.ControlPlaneAddresses, "the API server's addresses", reason => log.LogWarning("{Reason}", reason));

    /// <returns>Null if the name can't be resolved.</returns>
    public Task<ImmutableArray<IpAddress>?> ResolveApiServerAsync(CancellationToken cancellationToken) =>
        ResolveAsync(api is KubernetesApi { FirstHop: var host } ? [host] : [], cancellationToken);

    /// <returns>Null if a name can't be resolved.</returns>
    public Task<ImmutableArray<IpAddress>?> ResolveStoreAsync(CancellationToken cancellationToken) => ResolveAsync(
        options.ClusterStore is ClusterStoreUri.Etcd etcd ? etcd.Options.Endpoints.Select(endpoint => endpoint.Host) : [], cancellationToken);

    /// <remarks>Leaves the event loop, because a host with a routing daemon may have very many routes.</remarks>
    public Task<ImmutableArray<IpAddress>> ReadDefaultRoutersAsync(CancellationToken cancellationToken) => Task.Run(() => Read<IpAddress>("routes", () =>
    {
        using var netlink = RouteNetlink.Open();
        var routes = netlink.ListRoutes(AddressFamily.InterNetwork).Concat(netlink.ListRoutes(AddressFamily.InterNetworkV6));
        return [.. routes.Where(route => route.Destination.PrefixLength == 0).Select(route => route.Gateway).OfType<IPAddress>().Select(AddressOf)];
    }), cancellationToken);

    /// <inheritdoc cref="INodeDependencies.ReadContactedAsync"/>
    /// <param name="podCidrs">The host's connections to pods have their source in these, and don't count.</param>
    public Task<ImmutableArray<UsedRange>> ReadContactedAsync(ImmutableArray<Cidr> podCidrs, CancellationToken cancellationToken) => Task.Run(
        () => Read("DNS servers", ReadNameServers).AddRange(Read("TCP connections", () => ReadOutgoingConnections(podCidrs))), cancellationToken);

    private static IpAddress AddressOf(IPAddress address) => IpAddress.From(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private static async Task<ImmutableArray<IpAddress>?> ResolveAsync(IEnumerable<string> hosts, CancellationToken cancellationToken)
    {
        var addresses = new List<IPAddress>();
        try
        {
            foreach (var host in hosts)
                addresses.AddRange(IPAddress.TryParse(host, out var literal) ? [literal] : await Dns.GetHostAddressesAsync(host, cancellationToken));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return null;
        }
        return [.. addresses.Where(address => !IPAddress.IsLoopback(address)).Select(AddressOf).Distinct().Order()];
    }

    private ImmutableArray<UsedRange> ReadNameServers()
    {
        var servers = ImmutableArray.CreateBuilder<UsedRange>();
        foreach (var line in s_resolverFiles.Where(File.Exists).SelectMany(File.ReadLines))
        {
            if (line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) is ["nameserver", var text, ..]
                && IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address))
                servers.Add(UsedRange.Of(address, $"a DNS server of node {options.NodeName}"));
        }
        return servers.ToImmutable();
    }

    private ImmutableArray<UsedRange> ReadOutgoingConnections(ImmutableArray<Cidr> podCidrs)
    {
        var host = IPGlobalProperties.GetIPGlobalProperties();
        var listening = host.GetActiveTcpListeners().Select(listener => listener.Port).ToHashSet();
        return
        [
            .. host.GetActiveTcpConnections()
                .Where(socket => socket.State == TcpState.Established && !listening.Contains(socket.LocalEndPoint.Port))
                .Where(socket => !podCidrs.Any(cidr => cidr.Contains(AddressOf(socket.LocalEndPoint.Address))))
                .Select(socket => socket.RemoteEndPoint).DistinctBy(peer => peer.Address)
                .Select(peer => UsedRange.Of(AddressOf(peer.Address), $"to which node {options.NodeName} is connected at TCP port {peer.Port}")),
        ];
    }

    private ImmutableArray<T> Read<T>(string source, Func<ImmutableArray<T>> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NetworkInformationException or NetlinkException or SystemCallException)
        {
            log.LogWarning("this node's {Source} can't be read, so new address ranges are not compared with them: {Reason}", source, e.Message);
            return [];
        }
    }
}
