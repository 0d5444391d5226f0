using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Fabric.Archive;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Fills the chart's empty Secrets with the certificates of the server and the agents, and replaces those before they expire.</summary>
/// <remarks>
/// The authority's key is not kept, so both are always replaced together. They go into the server's Secret in one conditional write, and the agents' part is
/// copied from there. So replicas that race, or one that is killed between the two writes, end with a matching pair.
/// </remarks>
internal sealed partial class CertificateSecrets(IKubernetesApi api, TimeProvider time, ILogger<CertificateSecrets> log)
{
    public const string ServerSecret = "fabric-history-server", AgentSecret = "fabric-history-agent";

    private const string Namespace = KubernetesTarget.DefaultNamespace;
    private const string Authority = "ca.crt", Certificate = "tls.crt", Key = "tls.key", AgentCertificate = "agent.crt", AgentKey = "agent.key";

    private static readonly TimeSpan s_lifetime = TimeSpan.FromDays(3650), s_renewBefore = TimeSpan.FromDays(30), s_backdating = TimeSpan.FromDays(1);

    /// <exception cref="KubernetesException">A Secret is missing, or can't be read or written.</exception>
    public async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        try
        {
            // This order makes the write below fail if another replica has replaced the pair in between.
            var agent = await api.GetAsync(SecretObject.Resource, Namespace, AgentSecret, cancellationToken);
            var server = await api.GetAsync(SecretObject.Resource, Namespace, ServerSecret, cancellationToken);
            // The Secrets that Helm once generated have no copy of the agents' part.
            var hasCopy = ValueOf(server, AgentKey).Length > 0;
            var isComplete = hasCopy || (IsUsable(agent) && ValueOf(agent, Authority) == ValueOf(server, Authority));
            if (!IsUsable(server) || !isComplete)
            {
                server = await WriteAsync(server, Issue(), cancellationToken);
                hasCopy = true;
                LogIssued();
            }

            var wanted = new Dictionary<string, string>
            {
                [Authority] = ValueOf(server, Authority), [Certificate] = ValueOf(server, AgentCertificate), [Key] = ValueOf(server, AgentKey),
            };
            if (hasCopy && wanted.Any(file => ValueOf(agent, file.Key) != file.Value))
                await WriteAsync(agent, wanted, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.Conflict)
        {
            // Another replica is doing the same.
        }
    }

    private static string ValueOf(SecretObject secret, string key) => Encoding.UTF8.GetString(secret.Data?.GetValueOrDefault(key) ?? []);

    private static (string Certificate, string Key) IssueFor(string name, X509Certificate2 authority)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        names.AddDnsName($"{name}.{Namespace}.svc");
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256)
        {
            CertificateExtensions =
            {
                names.Build(), new X509BasicConstraintsExtension(false, false, 0, true), new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true),
                X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, includeKeyIdentifier: true, includeIssuerAndSerial: false),
            },
        };
        using var certificate = request.Create(authority, authority.NotBefore, authority.NotAfter, RandomNumberGenerator.GetBytes(16));
        return (certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    private Dictionary<string, string> Issue()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        // Issuers are looked up by name, so a certificate of the previous authority is then called untrusted, and not forged.
        var request = new CertificateRequest($"CN=Fabric history {RandomNumberGenerator.GetHexString(8, lowercase: true)}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        using var authority = request.CreateSelfSigned(time.GetUtcNow() - s_backdating, time.GetUtcNow() + s_lifetime);
        var (server, agent) = (IssueFor(ArchiveTls.ServerName, authority), IssueFor(ArchiveTls.AgentName, authority));
        return new()
        {
            [Authority] = authority.ExportCertificatePem(), [Certificate] = server.Certificate, [Key] = server.Key,
            [AgentCertificate] = agent.Certificate, [AgentKey] = agent.Key,
        };
    }

    private bool IsUsable(SecretObject secret)
    {
        try
        {
            using var authority = X509Certificate2.CreateFromPem(ValueOf(secret, Authority));
            using var certificate = X509Certificate2.CreateFromPem(ValueOf(secret, Certificate), ValueOf(secret, Key));
            return certificate.NotAfter.ToUniversalTime() - time.GetUtcNow().UtcDateTime > s_renewBefore;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    private Task<SecretObject> WriteAsync(SecretObject secret, Dictionary<string, string> files, CancellationToken cancellationToken)
    {
        var change = new SecretObject(new ObjectMeta(ResourceVersion: secret.Metadata.ResourceVersion),
            files.ToImmutableSortedDictionary(file => file.Key, file => Encoding.UTF8.GetBytes(file.Value), StringComparer.Ordinal));
        var patch = new ApiPatch.Merge(JsonSerializer.SerializeToUtf8Bytes(change, SecretObject.Resource.Json));
        return api.PatchAsync(SecretObject.Resource, Namespace, secret.Metadata.Name!, patch, null, cancellationToken);
    }

    [LoggerMessage(1, LogLevel.Information, "issued new certificates; uploads begin when the kubelets have updated the pods' volumes, in about a minute")]
    private partial void LogIssued();
}
