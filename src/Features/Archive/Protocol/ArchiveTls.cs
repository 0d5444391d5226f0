using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Archive;

/// <summary>Mutual TLS between agents and the history server, from a folder with ca.crt, tls.crt and tls.key.</summary>
/// <remarks>Both sides check a fixed name, because agents on the host network can't resolve the server's Service.</remarks>
public static class ArchiveTls
{
    public const string ServerName = "fabric-history", AgentName = "fabric-node";

    /// <summary>Short, because it delays diagnostic queries while the network is failing.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Reads the certificates for each connection, because they may have been renewed.</summary>
    /// <param name="peer">The name that the other side's certificate must have.</param>
    public static async ValueTask<Stream> ConnectAsync(
        DnsEndPoint address, string folder, string peer, TimeSpan handshakeTimeout, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(s_connectTimeout);
            await socket.ConnectAsync(address.Host, address.Port, timeout.Token);
            timeout.CancelAfter(handshakeTimeout);
            var (identity, trust) = Load(folder);
            var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = peer, ClientCertificateContext = identity, CertificateChainPolicy = trust }, timeout.Token);
            return stream;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Describes why a request over mutual TLS failed, for error messages.</summary>
    public static string DescribeFailure(Exception failure) => failure switch
    {
        OperationCanceledException or { InnerException: OperationCanceledException } => "it does not answer",
        // A client that is still sending gets a reset or a broken pipe instead of the end of the stream.
        HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded }
            or { InnerException.InnerException: SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown } } =>
            "it closed the connection, and may not trust the client certificate",
        _ => (failure.InnerException ?? failure).Message,
    };

    /// <param name="peer">The name that a client's certificate must have.</param>
    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public static SslServerAuthenticationOptions CreateServerOptions(string folder, string peer)
    {
        var (identity, trust) = Load(folder);
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = identity,
            ClientCertificateRequired = true,
            CertificateChainPolicy = trust,
            RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
                errors == SslPolicyErrors.None && certificate is X509Certificate2 client && client.MatchesHostname(peer, allowWildcards: false),
        };
    }

    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public static (SslStreamCertificateContext Identity, X509ChainPolicy Trust) Load(string folder)
    {
        try
        {
            var (chain, file) = (new X509Certificate2Collection(), Path.Combine(folder, "tls.crt"));
            chain.ImportFromPemFile(file);
            var trust = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true,
            };
            trust.CustomTrustStore.ImportFromPemFile(Path.Combine(folder, "ca.crt"));
            return (SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(file, Path.Combine(folder, "tls.key")), chain, offline: true), trust);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new IOException($"{folder} must have ca.crt, tls.crt and tls.key in PEM format: {e.Message}", e);
        }
    }
}
