using System.Buffers.Binary;
using System.Net;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Builds a drawn case in a namespace of its own, and injects its fault. No fault touches the traffic of another case.</summary>
internal sealed class OracleScene(OracleLab lab, OracleCase drawn, OracleNoise noise) : IAsyncDisposable
{
    private const string ServerPod = "db-0", SecondClient = "web-58c6b7d9f4-m8t2z";

    /// <summary>SERVFAIL, NXDOMAIN and REFUSED.</summary>
    private static readonly byte[] s_dnsErrors = [2, 3, 5];

    private static int s_lastExternal = 1000;

    private readonly Scene _scene = new(lab, drawn.Node, drawn.IsV6) { Protocol = drawn.IsUdp ? "UDP" : "TCP" };
    private IPAddress _serverAddress = IPAddress.None;
    private OracleBranch? _branch;
    private FaultyServer? _server;
    private SteadyClient? _client;
    private IAsyncDisposable? _noise;
    private (LabNamespace At, string Hook)? _filter;

    private string Name => $"db.{_scene.Ns}.svc.cluster.local";

    private string Ip => drawn.IsV6 ? "ip6" : "ip";

    private IPEndPoint Dialled => drawn.HasService ? new(_scene.ClusterIp, Scene.Port) : new(_serverAddress, Scene.TargetPort);

    private LabNamespace ClientNetwork => drawn.IsHostClient ? _scene.Near.Namespace : _scene.Client.Namespace;

    private LabNamespace ServerNetwork => drawn.IsOutside ? _branch?.Network ?? lab.Underlay.Namespace : _scene[ServerPod].Namespace;

    private string[] Question =>
    [
        drawn.IsHostClient ? $"node/{_scene.Near.Lab.Name}" : "deploy/web",
        drawn.Traffic == TrafficKind.LookupFirst && drawn.Variant % 2 == 0 ? $"http://{Name}"
            : drawn.HasService ? "svc/db" : drawn.IsOutside ? $"{_serverAddress}" : "sts/db",
    ];

    /// <summary>Starts the server, the noise around it, and the client.</summary>
    public async Task<ClientOracle> StartAsync(SemaphoreSlim askers)
    {
        _scene.PutNamespace("shop");
        await StartServerAsync();
        if (!drawn.IsHostClient)
            await _scene.AddPodAsync(Scene.FirstClient, "web", _scene.Near, isServer: false);
        await noise.UntilReachableAsync(drawn.Node, Dialled, drawn.IsUdp);
        _noise = noise.Surround(drawn.Node, new IPEndPoint(_serverAddress, Scene.TargetPort));
        _client = new SteadyClient(Dialled, drawn.Traffic, Name);
        await _client.RunInAsync(ClientNetwork);
        return new ClientOracle(_client, _scene, Question, askers);
    }

    public async Task RollOutAsync()
    {
        await _scene.AddPodAsync(SecondClient, "web", _scene.Near, isServer: false);
        await _client!.RunInAsync(_scene[SecondClient].Namespace);
        await _scene.DeletePodAsync(Scene.FirstClient);
    }

    public void Break()
    {
        // A node may have translated the destination before its firewall sees the packet.
        var (toServer, ofConnection) = ($"{Ip} daddr {_serverAddress}", $"ct original {Ip} daddr {Dialled.Address}");
        switch (drawn.Fault)
        {
            case FaultKind.Policy:
                _scene.PutPolicy("lock", drawn.IsOutside ? "web" : "db", $"policyTypes: [{(drawn.IsOutside ? "Egress" : "Ingress")}]");
                break;
            case FaultKind.ServerStops:
                _server!.Dispose();
                break;
            case FaultKind.ServerPodDrops or FaultKind.ServerPodRejects or FaultKind.OutsideDrops or FaultKind.OutsideRejects:
                Block(ServerNetwork, "input", toServer);
                break;
            case FaultKind.NodeDrops or FaultKind.NodeRejects:
                Block(_scene.Near.Namespace, drawn.IsHostClient ? "output" : "forward", $"ct direction original {ofConnection}");
                break;
            case FaultKind.ClientPodDrops:
                Block(ClientNetwork, "output", $"{Ip} daddr {Dialled.Address}");
                break;
            // The receiver drops them, because a sender's kernel would learn of the loss.
            case FaultKind.LargePacketsLost when drawn.Traffic == TrafficKind.LargeRequests:
                Block(ServerNetwork, "input", $"{toServer} meta length > 1280");
                break;
            case FaultKind.LargePacketsLost:
                Block(ClientNetwork, "input", $"{(drawn.IsHostClient ? ofConnection : $"{Ip} saddr {Dialled.Address}")} meta length > 1280");
                break;
            case FaultKind.NoSourcePort:
                _client!.Leak();
                ClientNetwork.Run("sh", "-ec", "echo 40000 40007 > /proc/sys/net/ipv4/ip_local_port_range");
                break;
            case FaultKind.DnsError:
                lab.Zone[Name] = query => drawn.IsPartial && BinaryPrimitives.ReadUInt16BigEndian(query) % FaultyServer.PartialPeriod != 0
                    ? Resolve(query) : DnsWire.Error(query, s_dnsErrors[drawn.Variant % s_dnsErrors.Length]);
                break;
            case FaultKind.ClientPodRoute or FaultKind.ServerPodRoute:
                var (pod, ip) = (drawn.Fault == FaultKind.ClientPodRoute ? ClientNetwork : ServerNetwork, drawn.IsV6 ? "ip -6" : "ip");
                // As a VPN client does.
                pod.Run("sh", "-ec", $"ip tuntap add tun0 mode tun; ip link set tun0 up; {ip} route add default dev tun0 table 99; {ip} rule add lookup 99");
                break;
            case var fault when drawn.HasBranch:
                _branch!.Break(fault);
                break;
            default:
                _server!.Break(drawn.Fault, drawn.IsPartial);
                break;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(new[] { _client, _noise }.OfType<IAsyncDisposable>().Select(running => running.DisposeAsync().AsTask()));
        _server?.Dispose();
        _branch?.Dispose();
        if (_filter is var (at, hook))
            _scene.Filter(at, hook, null);
        await _scene.DisposeAsync();
    }

    private byte[] Resolve(byte[] query) => DnsWire.Answer(query, DnsWire.Address(null, Dialled.Address, ttl: 5));

    private async Task StartServerAsync()
    {
        if (drawn.IsOutside)
        {
            var number = Interlocked.Increment(ref s_lastExternal);
            _serverAddress = DomainLab.Address(number, drawn.IsV6);
            if (drawn.HasBranch)
                _branch = new OracleBranch(_scene.Near.Namespace, _serverAddress, number);
            else
                ServerNetwork.Ip(["address", "add", $"{_serverAddress}", "dev", "lo", .. drawn.IsV6 ? ["nodad"] : Array.Empty<string>()]);
        }
        else
        {
            await _scene.AddPodAsync(ServerPod, "db", drawn.Server == ServerPlace.SameNode ? _scene.Near : _scene.Far, isServer: false);
            _serverAddress = _scene.AddressOf(ServerPod);
        }
        _server = new FaultyServer(ServerNetwork, new IPEndPoint(_serverAddress, Scene.TargetPort));
        if (!drawn.HasService)
            return;
        _scene.PutEndpoints();
        _scene.PutService();
        lab.Zone[Name] = Resolve;
    }

    private void Block(LabNamespace at, string hook, string match)
    {
        // Linux prefers even source ports, so the second bit selects half of the connections.
        var share = drawn.IsPartial ? $"{(drawn.IsUdp ? "udp" : "tcp")} sport & 2 == 0" : "";
        // For UDP, "port unreachable" is what a stopped server looks like.
        var verdict = drawn.Fault is not (FaultKind.ServerPodRejects or FaultKind.NodeRejects or FaultKind.OutsideRejects) ? "drop"
            : $"reject with icmpx {(drawn.IsUdp || drawn.Variant % 2 == 0 ? "admin-prohibited" : "port-unreachable")}";
        _scene.Filter(at, hook, $"{match} {share} {verdict}");
        _filter = (at, hook);
    }
}
