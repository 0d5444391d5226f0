using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Archive;

/// <summary>Mutual TLS between agents and the history server, from a folder with ca.crt, tls.crt and tls.key.</summary>
/// <remarks>Both sides check a fixed name, because agents on the host network can't resolve the server's Service.</remarks>
public static class ArchiveTls
{
    public const string ServerName = "fabric-history", AgentName = "fabric-node";

    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public static SslClientAuthenticationOptions ForAgent(string folder)
    {
        var (own, trust) = Load(folder);
        return new SslClientAuthenticationOptions { TargetHost = ServerName, ClientCertificateContext = own, CertificateChainPolicy = trust };
    }

    /// <exception cref="IOException">A file is missing or invalid.</exception>
    public static SslServerAuthenticationOptions ForServer(string folder)
    {
        var (own, trust) = Load(folder);
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = own,
            ClientCertificateRequired = true,
            CertificateChainPolicy = trust,
            RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
                errors == SslPolicyErrors.None && certificate is X509Certificate2 agent && agent.MatchesHostname(AgentName, allowWildcards: false),
        };
    }

    private static (SslStreamCertificateContext Own, X509ChainPolicy Trust) Load(string folder)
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
