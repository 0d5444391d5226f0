using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Actors;

/// <summary>Verifies the certificate of a TLS peer against configured CAs, for all of Fabric's clients and servers.</summary>
/// <remarks>
/// As in Go, and so in Kubernetes and etcd, a chain ends at the first configured certificate, which may be an intermediate CA. .NET alone requires a root.
/// </remarks>
/// <param name="now">The time at which the certificates must be valid; null for the system's.</param>
public sealed class TrustedAuthorities(X509Certificate2Collection authorities, DateTimeOffset? now = null)
{
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1", ClientUsage = "1.3.6.1.5.5.7.3.2";

    /// <summary>These describe the certificates above the configured one.</summary>
    private const X509ChainStatusFlags MissingRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <returns>For example "expired on 2026-05-04 02:00 UTC"; null if the certificate is valid at that time.</returns>
    public static string? FindValidityFault(X509Certificate2 certificate, DateTimeOffset time)
    {
        var (start, end) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
        return time.UtcDateTime > end ? string.Create(CultureInfo.InvariantCulture, $"expired on {end:yyyy-MM-dd HH:mm} UTC")
            : time.UtcDateTime < start ? string.Create(CultureInfo.InvariantCulture, $"is not valid before {start:yyyy-MM-dd HH:mm} UTC")
            : null;
    }

    /// <summary>The policy for the TLS options, without which the runtime downloads the issuers that a peer's certificate names.</summary>
    public X509ChainPolicy CreatePolicy()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        if (now is { } time)
            policy.VerificationTime = time.UtcDateTime;
        return policy;
    }

    /// <summary>A client's <see cref="RemoteCertificateValidationCallback"/>.</summary>
    /// <exception cref="AuthenticationException">The server is not trusted. The message says why.</exception>
    public bool VerifyServer(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        FindFault(isServer: true, certificate, chain, errors) is { } fault ? throw new AuthenticationException(fault) : true;

    /// <param name="isServer">Whether the peer is the server.</param>
    /// <param name="chain">Contains the certificates that the peer sent.</param>
    /// <param name="errors">The runtime's result. Its chain errors are ignored. Others, such as a name mismatch, count.</param>
    /// <returns>Why the peer is not trusted; null if it is.</returns>
    public string? FindFault(bool isServer, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 leaf || chain is null)
            return "it has sent no certificate";
        using var validator = new X509Chain { ChainPolicy = CreatePolicy() };
        validator.ChainPolicy.ApplicationPolicy.Add(new Oid(isServer ? ServerUsage : ClientUsage));
        validator.ChainPolicy.ExtraStore.AddRange(chain.ChainPolicy.ExtraStore);
        // The result is false for every chain without a root, so the elements are checked instead.
        _ = validator.Build(leaf);

        // Compare whole certificates, because issuer and serial number can be forged.
        var anchor = validator.ChainElements.ToList().FindIndex(
            link => authorities.Any(authority => authority.RawDataMemory.Span.SequenceEqual(link.Certificate.RawDataMemory.Span)));
        if (anchor < 0)
            return $"its certificate '{leaf.Subject}' is issued by '{leaf.Issuer}', which is not a trusted authority";
        foreach (var link in validator.ChainElements.Take(anchor + 1))
        {
            if (link.ChainElementStatus.FirstOrDefault(status => (status.Status & ~MissingRoot) != 0) is not { Status: not 0 } failed)
                continue;
            var fault = FindValidityFault(link.Certificate, validator.ChainPolicy.VerificationTime.ToUniversalTime())
                ?? (failed.Status == X509ChainStatusFlags.NotValidForUsage ? $"is not valid for {(isServer ? "servers" : "clients")}" : null)
                ?? $"is invalid: {failed.StatusInformation.Trim()}";
            return $"its certificate '{link.Certificate.Subject}' {fault}";
        }

        return (errors & ~SslPolicyErrors.RemoteCertificateChainErrors) == 0 ? null : $"its certificate '{leaf.Subject}' is for another name or address";
    }
}
