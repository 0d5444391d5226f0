using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using k8s;
using k8s.Exceptions;

namespace Fabric.Kubernetes;

/// <summary>The server's address, its CA and the credentials, from a kubeconfig or the pod's service account.</summary>
/// <param name="Client">The settings that the package KubernetesClient applies.</param>
internal sealed record KubernetesConfiguration(KubernetesClientConfiguration Client)
{
    /// <summary>Where the kubelet puts a pod's service account.</summary>
    private const string ServiceAccount = "/var/run/secrets/kubernetes.io/serviceaccount";

    private static readonly string[] FilesInPod =
        [Path.Combine(ServiceAccount, "ca.crt"), Path.Combine(ApiServerAddress.Folder, "host"), Path.Combine(ApiServerAddress.Folder, "port")];

    /// <summary>The client certificate with its chain, which KubernetesClient would omit.</summary>
    public SslStreamCertificateContext? Certificate { get; init; }

    /// <summary>When the credentials from a kubeconfig's exec plugin expire.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    public string? ProxyUrl { get; init; }

    /// <summary>Headers for every request. A name may repeat.</summary>
    public ImmutableArray<(string Name, string Value)> Headers { get; init; } = [];

    /// <exception cref="KubernetesException">The configuration is missing or invalid.</exception>
    public static KubernetesConfiguration Read(KubernetesTarget target, TimeProvider time)
    {
        try
        {
            return target.Kubeconfig is { } file ? new KubeconfigContext(file, target.Context).Resolve(time) : new(InCluster(ServiceAccount, time));
        }
        catch (Exception e) when (e is KubeConfigException or IOException or UnauthorizedAccessException or CryptographicException or FormatException
            or ArgumentException)
        {
            throw ConfigurationError(target, e);
        }
    }

    /// <summary>A digest of all files of the configuration, for detecting changes.</summary>
    /// <exception cref="KubernetesException">It can't be read.</exception>
    public static string Digest(KubernetesTarget target)
    {
        try
        {
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (var file in target.Kubeconfig is { } kubeconfig ? [kubeconfig, .. new KubeconfigContext(kubeconfig, target.Context).Files] : FilesInPod)
                hash.AppendData(SHA256.HashData(File.Exists(file) ? File.ReadAllBytes(file) : []));
            return Convert.ToHexString(hash.GetHashAndReset());
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            throw ConfigurationError(target, e);
        }
    }

    private static KubernetesException ConfigurationError(KubernetesTarget target, Exception e) => new("open the Kubernetes API", ApiFault.Unreachable,
        $"{target.Kubeconfig ?? ServiceAccount} can't be used: {e.Message}", hadNoEffect: true, null, e);

    private static KubernetesClientConfiguration InCluster(string folder, TimeProvider time)
    {
        if (ApiServerAddress.Read() is not { } address)
        {
            throw new FileNotFoundException(
                "no kubeconfig was given, and KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set, as they are in a pod");
        }
        var token = Path.Combine(folder, "token");
        if (!File.Exists(token))
            throw new FileNotFoundException("it holds no token: does the pod have automountServiceAccountToken: false?");
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(Path.Combine(folder, "ca.crt"));
        var ns = Path.Combine(folder, "namespace");
        return new KubernetesClientConfiguration
        {
            Host = address.Url,
            SslCaCerts = authorities,
            TokenProvider = new TokenFile(token, time),
            Namespace = File.Exists(ns) ? File.ReadAllText(ns).Trim() : null,
        };
    }
}
