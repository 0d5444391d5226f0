using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Actors;

/// <summary>Loads a TLS client certificate.</summary>
public static class ClientCertificate
{
    /// <param name="certificates">The client's certificate, followed by any intermediate CA certificates, in PEM format.</param>
    /// <param name="key">The private key in PEM format.</param>
    /// <returns>The whole chain, to be sent in the handshake.</returns>
    /// <exception cref="CryptographicException">The input is not PEM, or the key does not match the certificate.</exception>
    public static SslStreamCertificateContext Read(string certificates, string key)
    {
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificates);
        return SslStreamCertificateContext.Create(X509Certificate2.CreateFromPem(certificates, key), chain, offline: true);
    }
}
