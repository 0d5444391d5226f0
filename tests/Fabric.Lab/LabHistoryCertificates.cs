using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fabric.Lab;

/// <summary>Folders with certificates of a new authority, for a history server and its agents.</summary>
public sealed record LabHistoryCertificates(string Server, string Agent)
{
    public static LabHistoryCertificates Create(string folder)
    {
        var (from, to) = (DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=test authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var authority = request.CreateSelfSigned(from, to);
        return new LabHistoryCertificates(Issue("fabric-history"), Issue("fabric-node"));

        string Issue(string name)
        {
            var own = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
            using var ownKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var names = new SubjectAlternativeNameBuilder();
            Array.ForEach([name, $"{name}.fabric-system.svc"], names.AddDnsName);
            using var certificate = new CertificateRequest($"CN={name}", ownKey, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } }
                .Create(authority, from, to, [(byte)name.Length]);
            File.WriteAllText(Path.Combine(own, "ca.crt"), authority.ExportCertificatePem());
            File.WriteAllText(Path.Combine(own, "tls.crt"), certificate.ExportCertificatePem());
            File.WriteAllText(Path.Combine(own, "tls.key"), ownKey.ExportPkcs8PrivateKeyPem());
            return own;
        }
    }
}
