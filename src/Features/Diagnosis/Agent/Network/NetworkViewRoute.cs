using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>The admin route that reads the present network of the node or of one of its pods.</summary>
internal sealed class NetworkViewRoute(Func<NodeState> state, EventLoop loop, FirewallTracer tracer, TimeProvider time) : IAdminRoutes
{
    /// <summary>A SYN is sent again after a second.</summary>
    private static readonly TimeSpan s_traceTime = TimeSpan.FromSeconds(1.2);

    private readonly SemaphoreSlim _readers = new(8);

    public IEnumerable<AdminRoute> Routes => [new(EvidenceRoutes.NetworkPath, ServeAsync, "address", "peer", "host", "protocol", "port", "trace")];

    private static T Read<T>(AdminRequest request, string name, string? fallback = null)
        where T : IParsable<T> => T.TryParse(request[name] ?? fallback, CultureInfo.InvariantCulture, out var value) ? value
            : throw new AdminException(400, $"{name} is missing or invalid", name, request[name]);

    private static NetworkView WithSockets(NetworkView view, NetworkNamespace ns, IpAddress address, TracedServer server)
    {
        var (tcp, udp) = (ListeningPorts.ReadSockets(ns), ListeningPorts.ReadUdpSockets(ns));
        var isTcp = server.Protocol == PortRange.Tcp;
        return view with
        {
            Listeners = ListenerScanner.ListenersOf(isTcp ? tcp : udp.Select(socket => socket.Address), address),
            HasPortInOtherProtocol = (isTcp ? udp.Select(socket => socket.Address) : tcp).Any(socket => socket.Port == server.Port),
            HasUnreadDatagrams = !isTcp && udp.Exists(socket => socket.Address.Port == server.Port && socket.UnreadBytes > 0),
        };
    }

    private async Task ServeAsync(AdminRequest request)
    {
        var (address, peer) = (Read<IpAddress>(request, "address"), Read<IpAddress>(request, "peer"));
        var server = new TracedServer(address.ToIPAddress(), Read<byte>(request, "protocol", "0"), Read<ushort>(request, "port", "0"));
        var network = Read<bool>(request, "host", "false") ? LocalNetwork.Host
            : await loop.RunAsync(() => Task.FromResult(LocalNetwork.OfPod(state(), address)))
                ?? throw new AdminException(404, $"no pod of this node has the address {address}", "address", $"{address}");
        await _readers.WaitAsync(request.Aborted);
        try
        {
            var drops = Read<bool>(request, "trace", "false") ? await tracer.TraceAsync(network, [server], s_traceTime, null, request.Aborted) : [];
            await request.WriteAsync(View(network, address, peer, server) with { Drops = [.. drops] }, EvidenceResultJson.Default.NetworkView);
        }
        catch (Exception e) when (LocalNetwork.IsKernelError(e))
        {
            throw new AdminException(503, e.Message);
        }
        finally
        {
            _readers.Release();
        }
    }

    private NetworkView View(LocalNetwork network, IpAddress address, IpAddress peer, TracedServer server)
    {
        using var ns = network.Open();
        using var netlink = RouteNetlink.OpenIn(ns);
        var own = network.Sandbox is null ? null : netlink.ListAddresses().FirstOrDefault(known => known.Address.Equals(server.Address));
        var link = own is null ? null : netlink.FindLink(own.LinkIndex);
        var view = new NetworkView(RouteReader.Read(netlink, peer, time.GetUtcNow()), link?.Name, link?.IsLowerUp == true, null)
        {
            RouterMac = network.Sandbox is null ? null : VirtualMac.Value,
        };
        return server.Protocol is PortRange.Tcp or PortRange.Udp ? WithSockets(view, ns, address, server) : view;
    }
}
