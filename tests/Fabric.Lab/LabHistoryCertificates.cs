using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Lab;

/// <summary>Folders with certificates of a new authority, for a history server and its agents.</summary>
/// <remarks>As in many companies, ca.crt has an intermediate authority without its root. Another one below it signs, and is sent in the handshake.</remarks>
public sealed record LabHistoryCertificates(string Server, string Agent)
{
    /// <param name="serverUntil">When the server's certificate expires; null for tomorrow. Likewise <paramref name="agentUntil"/>.</param>
    public static LabHistoryCertificates Create(string folder, DateTimeOffset? serverUntil = null, DateTimeOffset? agentUntil = null)
    {
        var (from, tomorrow) = (DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(1));
        using var root = CreateAuthority("test root", null);
        using var trusted = CreateAuthority("test authority", root);
        using var signer = CreateAuthority("test signer", trusted);
        return new LabHistoryCertificates(Issue("fabric-history", serverUntil ?? tomorrow), Issue("fabric-node", agentUntil ?? tomorrow));

        X509Certificate2 CreateAuthority(string name, X509Certificate2? issuer)
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var request = new CertificateRequest($"CN={name} {Guid.NewGuid():n}", key, HashAlgorithmName.SHA256);
            request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
            if (issuer is null)
                return request.CreateSelfSigned(from, from.AddYears(10));
            using var certificate = request.Create(issuer, from, from.AddYears(10), [1]);
            return certificate.CopyWithPrivateKey(key);
        }

        string Issue(string name, DateTimeOffset until)
        {
            var own = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
            using var ownKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var names = new SubjectAlternativeNameBuilder();
            Array.ForEach([name, $"{name}.fabric-system.svc"], names.AddDnsName);
            using var certificate = new CertificateRequest($"CN={name}", ownKey, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } }
                .Create(signer, from, until, [(byte)name.Length]);
            File.WriteAllText(Path.Combine(own, "ca.crt"), trusted.ExportCertificatePem());
            File.WriteAllText(Path.Combine(own, "tls.crt"), $"{certificate.ExportCertificatePem()}\n{signer.ExportCertificatePem()}");
            File.WriteAllText(Path.Combine(own, "tls.key"), ownKey.ExportPkcs8PrivateKeyPem());
            return own;
        }
    }
}
