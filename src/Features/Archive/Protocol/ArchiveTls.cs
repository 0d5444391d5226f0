using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fabric.Actors;

namespace Fabric.Archive;

/// <summary>Mutual TLS between agents and the history server, from a folder with ca.crt, tls.crt and tls.key. Thread-safe.</summary>
/// <remarks>
/// Both sides check a fixed name, because agents on the host network can't resolve the server's Service. The files are read for each connection, because
/// they may have been renewed.
/// </remarks>
public sealed class ArchiveTls(string folder, TimeProvider time)
{
    public const string ServerName = "fabric-history", AgentName = "fabric-node";

    /// <summary>Short, because it delays diagnostic queries while the network is failing.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(3);

    public string Folder => folder;

    /// <summary>The files, as this side's certificate with its chain and the CAs that it trusts.</summary>
    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public (SslStreamCertificateContext Identity, X509Certificate2Collection Authorities) Load()
    {
        try
        {
            var authorities = new X509Certificate2Collection();
            authorities.ImportFromPemFile(Path.Combine(folder, "ca.crt"));
            return (ClientCertificate.Read(File.ReadAllText(Path.Combine(folder, "tls.crt")), File.ReadAllText(Path.Combine(folder, "tls.key"))), authorities);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new IOException($"{folder} must have ca.crt, tls.crt and tls.key in PEM format: {e.Message}", e);
        }
    }

    /// <summary>Of this side's certificate, its chain and its newest CA, the one that expires first.</summary>
    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public X509Certificate2 FindFirstToExpire()
    {
        var (identity, authorities) = Load();
        var newestAuthority = authorities.OrderBy(authority => authority.NotAfter).TakeLast(1);
        return identity.IntermediateCertificates.Prepend(identity.TargetCertificate).Concat(newestAuthority).MinBy(certificate => certificate.NotAfter)!;
    }

    /// <param name="peer">The name that the other side's certificate must have.</param>
    public async ValueTask<Stream> ConnectAsync(DnsEndPoint address, string peer, TimeSpan handshakeTimeout, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(s_connectTimeout);
            await socket.ConnectAsync(address.Host, address.Port, timeout.Token);
            timeout.CancelAfter(handshakeTimeout);
            var (identity, authorities) = Load();
            var trust = new TrustedAuthorities(authorities, time.GetUtcNow());
            var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = peer, ClientCertificateContext = identity,
                CertificateChainPolicy = trust.CreatePolicy(), RemoteCertificateValidationCallback = trust.VerifyServer,
            }, timeout.Token);
            return stream;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Describes why a request over mutual TLS failed, for error messages.</summary>
    public string DescribeFailure(Exception failure) => failure switch
    {
        OperationCanceledException or { InnerException: OperationCanceledException } => "it does not answer",
        // A client that is still sending gets a reset or a broken pipe instead of the end of the stream.
        HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded }
            or { InnerException.InnerException: SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown } } =>
            FindOwnValidityFault() ?? "it closed the connection, and may not trust the client certificate",
        _ => (failure.InnerException ?? failure).Message,
    };

    /// <param name="peer">The name that a client's certificate must have.</param>
    /// <param name="onRefused">Gets the reason for which a client is refused.</param>
    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public SslServerAuthenticationOptions CreateServerOptions(string peer, Action<string> onRefused) => CreateServerOptions(null,
        client => client.MatchesHostname(peer, allowWildcards: false) ? null : $"its certificate '{client.Subject}' is not for the name {peer}", onRefused);

    /// <param name="clientAuthorities">Null for those of ca.crt.</param>
    /// <param name="findNameFault">Returns why a client with a trusted certificate is refused, or null.</param>
    /// <param name="onRefused">Gets the reason for which a client is refused.</param>
    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public SslServerAuthenticationOptions CreateServerOptions(
        X509Certificate2Collection? clientAuthorities, Func<X509Certificate2, string?> findNameFault, Action<string> onRefused)
    {
        var (identity, authorities) = Load();
        var trust = new TrustedAuthorities(clientAuthorities ?? authorities, time.GetUtcNow());
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = identity,
            ClientCertificateRequired = true,
            // A resumed session has the client's certificate without its chain.
            AllowTlsResume = false,
            CertificateChainPolicy = trust.CreatePolicy(),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                var fault = trust.FindFault(isServer: false, certificate, chain, errors) ?? findNameFault((X509Certificate2)certificate!);
                if (fault is not null)
                    onRefused(fault);
                return fault is null;
            },
        };
    }

    /// <summary>With TLS 1.3, a client does not learn why its certificate is refused.</summary>
    private string? FindOwnValidityFault()
    {
        try
        {
            var identity = Load().Identity;
            var faults = from certificate in identity.IntermediateCertificates.Prepend(identity.TargetCertificate)
                         let fault = TrustedAuthorities.FindValidityFault(certificate, time.GetUtcNow())
                         where fault is not null
                         select $"it refuses the client certificate '{certificate.Subject}' in {folder}, which {fault}";
            return faults.FirstOrDefault();
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }
}
