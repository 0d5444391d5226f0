using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Keeps an owner for the APIService that expires, so that Kubernetes deletes both even if no part of Fabric runs any more.</summary>
/// <remarks>
/// A failed CertificateSigningRequest is the one cluster-scoped object that expires: every hour, kube-controller-manager deletes those whose condition is
/// older than an hour (kubernetes.io, "Certificates and Certificate Signing Requests").
/// </remarks>
internal sealed class ApiServiceLease(IKubernetesApi api, TimeProvider time)
{
    public const string Name = "fabric-history-api";

    private const string Signer = "fabric.cni.dev/history-api";

    /// <summary>Leaves the lease ten minutes of that hour, which also covers a difference between the clocks.</summary>
    private static readonly TimeSpan s_backdating = TimeSpan.FromMinutes(50);

    private static readonly TimeSpan s_renewalInterval = TimeSpan.FromMinutes(1);

    private static readonly ResourceKind<OwnerObject> s_requests =
        new("certificates.k8s.io", "v1", "CertificateSigningRequest", "certificatesigningrequests", IsNamespaced: false, OwnerJson.Default.OwnerObject);

    private (string? Uid, DateTimeOffset At) _renewed;

    /// <summary>Creates the lease if it is missing, and renews it if that is due.</summary>
    public async Task<OwnerReference> RenewAsync(CancellationToken cancellationToken)
    {
        var uid = (await FindAsync(cancellationToken) ?? await CreateAsync(cancellationToken)).Metadata.Uid!;
        var now = time.GetUtcNow();
        if (uid != _renewed.Uid || (now - _renewed.At).Duration() >= s_renewalInterval)
        {
            var status = $$"""
                {"status": {"conditions": [{"type": "Failed", "status": "True", "reason": "NoCertificateNeeded",
                  "message": "This object only lets Kubernetes delete the APIService {{HistoryApi.ServiceName}} when its server is gone.",
                  "lastUpdateTime": "{{Rfc3339TimeConverter.Text(now - s_backdating)}}"}] } }
                """;
            await api.PatchAsync(s_requests, null, Name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(status)), "status", cancellationToken);
            _renewed = (uid, now);
        }
        return new OwnerReference(s_requests.ApiVersion, s_requests.Kind, Name, uid);
    }

    private async Task<OwnerObject?> FindAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await api.GetAsync(s_requests, null, Name, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
    }

    private async Task<OwnerObject> CreateAsync(CancellationToken cancellationToken)
    {
        var owner = await ApiServiceOwner.FindAsync(api, cancellationToken);
        // The API server validates the request. Its key is discarded.
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Name}", key, HashAlgorithmName.SHA256).CreateSigningRequestPem();
        var manifest = $$"""
            apiVersion: {{s_requests.ApiVersion}}
            kind: {{s_requests.Kind}}
            metadata:
              name: {{Name}}
              ownerReferences: [{apiVersion: {{owner.ApiVersion}}, kind: {{owner.Kind}}, name: "{{owner.Name}}", uid: "{{owner.Uid}}"}]
            spec: {signerName: {{Signer}}, usages: [digital signature], request: "{{Convert.ToBase64String(Encoding.ASCII.GetBytes(request))}}"}
            """;
        var apply = new ApiPatch.Apply(Encoding.UTF8.GetBytes(manifest), ArchiveTls.ServerName, Force: true);
        return await api.PatchAsync(s_requests, null, Name, apply, null, cancellationToken);
    }
}
