using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Diagnosis.Agent;

/// <summary>Reads a server's certificate in a TLS handshake, and sends nothing after it.</summary>
internal static class TlsHandshake
{
    private const int MaxNames = 5, MaxTextLength = 253;

    /// <returns>Null if the connection fails.</returns>
    public static async Task<TlsProbe?> RunAsync(ProbeSockets sockets, ProbeEndpoint target, CancellationToken deadline)
    {
        var name = sockets.Request.IsClientsName ? sockets.Request.Name?.TrimEnd('.') : null;
        var (certificate, isAsked) = ((CertificateFacts?)null, false);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = name ?? "",
            AllowTlsResume = false,
            // The agent must not fetch the URLs that a server's certificate names.
            CertificateChainPolicy = new X509ChainPolicy { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck },
            RemoteCertificateValidationCallback = (_, presented, _, _) => Keep(presented),
            LocalCertificateSelectionCallback = (_, _, _, presented, _) =>
            {
                isAsked |= presented is not null;
                Keep(presented);
                return null!;
            },
        };
        FirstBytesStream? stream = null;
        try
        {
            using var socket = sockets.Open(target.Address, target.Port, ProtocolType.Tcp);
            await socket.ConnectAsync(target.Address.ToIPAddress(), target.Port, deadline);
            await using var tls = new SslStream(stream = new FirstBytesStream(socket));
            await tls.AuthenticateAsClientAsync(options, deadline);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or SocketException or OperationCanceledException or CryptographicException)
        {
            // The certificate is always rejected, because the probe knows neither the client's authorities nor its needs.
        }
        return stream is null ? null : new TlsProbe(stream.First ?? Payload.None, certificate, isAsked);

        bool Keep(X509Certificate? presented)
        {
            certificate ??= presented is X509Certificate2 leaf ? Describe(leaf, name) : null;
            return false;
        }
    }

    private static CertificateFacts Describe(X509Certificate2 certificate, string? name)
    {
        var alternatives = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        var names = alternatives?.EnumerateDnsNames().Concat(alternatives.EnumerateIPAddresses().Select(address => $"{address}"))
            ?? [certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)];
        return new CertificateFacts(certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime(),
            Shorten(certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: true)), [.. names.Take(MaxNames).Select(Shorten)],
            name is null ? null : certificate.MatchesHostname(name));
    }

    private static string Shorten(string text) => text[..Math.Min(text.Length, MaxTextLength)];

    /// <summary>Classifies the first bytes that are read, because SslStream does not tell why a handshake failed.</summary>
    private sealed class FirstBytesStream(Socket socket) : NetworkStream(socket)
    {
        public Payload? First { get; private set; }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await base.ReadAsync(buffer, cancellationToken);
            First ??= count > 0 ? PayloadClassifier.OfReply(buffer.Span[..count]) : null;
            return count;
        }
    }
}
