using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>The mutual TLS 1.3 handshake. Both sides must present a certificate issued by the cluster's CA.</summary>
internal static class TlsHandshake
{
    /// <exception cref="RefusedException">The peer is not an agent of this cluster, or the handshake timed out.</exception>
    public static Task<SslStream> AcceptAsync(Stream plain, TlsTransportSetup setup, CancellationToken cancellationToken) =>
        RunAsync(plain, setup, peer: null, (tls, identity, policy, validate, token) =>
            tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = identity,
                ClientCertificateRequired = true,
                EnabledSslProtocols = SslProtocols.Tls13,
                // Session resumption would skip validating the certificate, which may have expired since.
                AllowTlsResume = false,
                CertificateChainPolicy = policy,
                RemoteCertificateValidationCallback = validate,
            }, token), cancellationToken);

    /// <param name="host">The address that the other side's certificate must name.</param>
    /// <exception cref="RefusedException">The peer is not this cluster's agent at that address, or the handshake timed out.</exception>
    public static Task<SslStream> ConnectAsync(Stream plain, IPAddress host, TlsTransportSetup setup, CancellationToken cancellationToken) =>
        RunAsync(plain, setup, host, (tls, identity, policy, validate, token) =>
            tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = host.ToString(),
                ClientCertificateContext = identity,
                EnabledSslProtocols = SslProtocols.Tls13,
                AllowTlsResume = false,
                CertificateChainPolicy = policy,
                RemoteCertificateValidationCallback = validate,
            }, token), cancellationToken);

    private static async Task<SslStream> RunAsync(Stream plain, TlsTransportSetup setup, IPAddress? peer,
        Func<SslStream, SslStreamCertificateContext, X509ChainPolicy, RemoteCertificateValidationCallback, CancellationToken, Task> authenticate,
        CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(setup.Limits.HandshakeTimeout);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        var refusal = ConnectionRefusal.NoHandshake;
        var tls = new SslStream(plain, leaveInnerStreamOpen: false);
        try
        {
            var credentials = setup.Certificates.Current;
            var trust = new TrustedAuthorities(credentials.Trusted, setup.Certificates.Now);
            await authenticate(tls, credentials.Certificate, trust.CreatePolicy(), (_, certificate, chain, errors) =>
            {
                var isTrusted = trust.FindFault(isServer: peer is not null, certificate, chain, errors) is null;
                if (!isTrusted)
                    refusal = certificate is null ? ConnectionRefusal.NoCertificate : ConnectionRefusal.ForeignCertificate;
                return isTrusted;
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
}
