using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Fabric.Cluster;
using Fabric.Lab;

namespace Fabric.Remoting.Tests;

/// <summary>What an agent's connections are made with, on loopback; and connections that keep none of its rules.</summary>
internal static class TestPeer
{
    public static Task<AgentCertificates> CertificatesAsync(
        IClusterStore store, TimeProvider? time = null, string node = "node-1", CertificateTimings? times = null) =>
        AgentCertificates.OpenAsync(new AuthorityLease(store), node, IPAddress.Loopback, times ?? new CertificateTimings(),
            time ?? TimeProvider.System, new CallbackLogger(Assert.Fail), CancellationToken.None);

    public static TlsTransportSetup Setup(AgentCertificates certificates, TransportLimits? limits = null) =>
        new(new IPEndPoint(IPAddress.Loopback, 0), certificates, limits ?? new TransportLimits(), new TransportCounters());

    public static async Task<NetworkStream> ConnectAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>A connection that accepts whoever answers.</summary>
    /// <param name="certificates">Null: it shows no certificate.</param>
    public static async Task<SslStream> ConnectTlsAsync(int port, AgentCertificates? certificates)
    {
        var tls = new SslStream(await ConnectAsync(port));
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            ClientCertificateContext = certificates?.Current.Certificate,
            EnabledSslProtocols = SslProtocols.Tls13,
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        });
        return tls;
    }

    /// <summary>Whether two agents can make a connection, by the code that makes it.</summary>
    public static async Task<bool> ConnectsAsync(AgentCertificates from, AgentCertificates to)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = await ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        var server = new NetworkStream(await listener.AcceptSocketAsync(), ownsSocket: true);
        var accepting = TlsHandshake.AcceptAsync(server, Setup(to), CancellationToken.None);
        try
        {
            await using var connected = await TlsHandshake.ConnectAsync(client, IPAddress.Loopback, Setup(from), CancellationToken.None);
            await using var accepted = await accepting;
            return true;
        }
        catch (RefusedException)
        {
            await client.DisposeAsync();
            await accepting.ContinueWith(_ => { }, TaskScheduler.Default);
            return false;
        }
    }
}
