using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Remoting;

/// <summary>The mutual TLS 1.3 handshake. Both sides must present a certificate issued by the cluster's CA.</summary>
internal static class TlsHandshake
{
    /// <exception cref="RefusedException">The peer is not an agent of this cluster, or the handshake timed out.</exception>
    public static Task<SslStream> AcceptAsync(Stream plain, TlsTransportSetup setup, CancellationToken cancellationToken) =>
        RunAsync(plain, setup, peer: null, (tls, validate, token) =>
        {
            var credentials = setup.Certificates.Current;
            return tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = credentials.Certificate,
                ClientCertificateRequired = true,
                EnabledSslProtocols = SslProtocols.Tls13,
                // Session resumption would skip validating the certificate, which may have expired since.
                AllowTlsResume = false,
                CertificateChainPolicy = CreateChainPolicy(credentials, setup.Certificates.Now),
                RemoteCertificateValidationCallback = validate,
            }, token);
        }, cancellationToken);

    /// <param name="host">The address that the other side's certificate must name.</param>
    /// <exception cref="RefusedException">The peer is not this cluster's agent at that address, or the handshake timed out.</exception>
    public static Task<SslStream> ConnectAsync(Stream plain, IPAddress host, TlsTransportSetup setup, CancellationToken cancellationToken) =>
        RunAsync(plain, setup, host, (tls, validate, token) =>
        {
            var credentials = setup.Certificates.Current;
            return tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = host.ToString(),
                ClientCertificateContext = credentials.Certificate,
                EnabledSslProtocols = SslProtocols.Tls13,
                AllowTlsResume = false,
                CertificateChainPolicy = CreateChainPolicy(credentials, setup.Certificates.Now),
                RemoteCertificateValidationCallback = validate,
            }, token);
        }, cancellationToken);

    private static async Task<SslStream> RunAsync(Stream plain, TlsTransportSetup setup, IPAddress? peer,
        Func<SslStream, RemoteCertificateValidationCallback, CancellationToken, Task> authenticate, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(setup.Limits.HandshakeTimeout);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        var refusal = ConnectionRefusal.NoHandshake;
        var tls = new SslStream(plain, leaveInnerStreamOpen: false);
        try
        {
            await authenticate(tls, (_, certificate, _, errors) =>
            {
                if (errors != SslPolicyErrors.None)
                    refusal = certificate is null ? ConnectionRefusal.NoCertificate : ConnectionRefusal.ForeignCertificate;
                return errors == SslPolicyErrors.None;
            }, linked.Token);
            return tls;
        }
        // Untrusted input can cause any exception, and must close only this connection.
        catch (Exception e)
        {
            await tls.DisposeAsync();
            cancellationToken.ThrowIfCancellationRequested();
            refusal = deadline.IsCancellationRequested ? ConnectionRefusal.SlowHandshake : refusal;
            setup.Certificates.OnHandshakeFailed(refusal, peer);
            throw new RefusedException(refusal, e);
        }
    }

    private static X509ChainPolicy CreateChainPolicy(Credentials credentials, DateTimeOffset now)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            // Short certificate lifetimes replace revocation.
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            VerificationTime = now.UtcDateTime,
        };
        policy.CustomTrustStore.AddRange(credentials.Trusted);
        return policy;
    }
}
