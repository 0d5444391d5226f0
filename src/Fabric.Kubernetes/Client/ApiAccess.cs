using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using Fabric.Actors;
using k8s.Exceptions;

namespace Fabric.Kubernetes;

/// <summary>A client for one API server, with the CA certificates and credentials from one load of the configuration.</summary>
internal sealed class ApiAccess : IDisposable
{
    private readonly KubernetesTarget _target;
    private readonly string _digest;

    /// <summary>The in-cluster DNS name, which every API server's certificate includes regardless of its address.</summary>
    private const string InClusterServerName = "kubernetes.default.svc";

    private ApiAccess(KubernetesTarget target, IPEndPoint? server, TimeProvider time)
    {
        Server = server;
        // Compute the digest before loading, so that a concurrent change of the files is detected later.
        (_target, _digest) = (target, KubernetesConfiguration.Digest(target));
        Source = target switch
        {
            { Kubeconfig: null } => "the pod's service account",
            { Context: null } => target.Kubeconfig,
            _ => $"context {target.Context} of {target.Kubeconfig}",
        };
        var loaded = KubernetesConfiguration.Read(target, time);
        var configuration = loaded.Client;
        ExpiresAt = loaded.ExpiresAt;
        CaFingerprints = [.. (configuration.SslCaCerts ?? []).Select(certificate => certificate.GetCertHashString(HashAlgorithmName.SHA256))];
        var configuredUrl = configuration.Host;
        CanFailOver = Uri.TryCreate(configuration.Host, UriKind.Absolute, out var url) && url is { Scheme: "https", AbsolutePath: "/" };
        UnreachableHint = target.Kubeconfig is null && server is null && !File.Exists(Path.Combine(ApiServerAddress.Folder, "host"))
            ? $" If the cluster has no kube-proxy, {ApiServerAddress.Remedy}." : "";
        if (server is not null && CanFailOver)
        {
            configuration.Host = $"https://{server}";
            configuration.TlsServerName = string.IsNullOrEmpty(configuration.TlsServerName) ? InClusterServerName : configuration.TlsServerName;
        }
        CredentialsSource = configuration.TokenProvider is TokenFile file ? $"the token in {file.Path}" : Source;
        ServerName = string.IsNullOrEmpty(configuration.TlsServerName) ? null : configuration.TlsServerName;
        try
        {
            Client = CreateClient(loaded, target.ReceiveBufferBytes);
            var configured = server is null ? Client.BaseUri : new Uri(configuredUrl);
            FirstHop = (ApiProxy.For(configured, loaded.ProxyUrl, Environment.GetEnvironmentVariable)?.Address ?? configured).IdnHost;
        }
        catch (Exception e) when (e is KubeConfigException or IOException or UnauthorizedAccessException or CryptographicException or FormatException)
        {
            throw new KubernetesException($"open the Kubernetes API as {Source}", ApiFault.Unreachable, e.Message, hadNoEffect: true, null, e);
        }
    }

    public k8s.Kubernetes Client { get; }

    /// <inheritdoc cref="KubernetesApi.CaFingerprints"/>
    public ImmutableArray<string> CaFingerprints { get; }

    /// <inheritdoc cref="KubernetesApi.FirstHop"/>
    public string FirstHop { get; }

    /// <summary>The failover server; null for the configured one.</summary>
    public IPEndPoint? Server { get; }

    /// <summary>When the credentials expire, if that is known.</summary>
    public DateTimeOffset? ExpiresAt { get; }

    /// <summary>
    /// Whether failover is allowed. Without TLS, another server could belong to another cluster. A URL with a path names a gateway, which has its own
    /// credentials.
    /// </summary>
    public bool CanFailOver { get; }

    /// <summary>A hint to append to connection errors; may be empty.</summary>
    public string UnreachableHint { get; }

    /// <summary>Where the configuration is from; for messages.</summary>
    public string Source { get; }

    /// <summary>Where the credentials are from; for messages.</summary>
    public string CredentialsSource { get; }

    /// <summary>The name expected in the server's certificate; null for the host in its URL.</summary>
    public string? ServerName { get; }

    /// <summary>Whether the configuration files have changed since they were loaded.</summary>
    /// <exception cref="KubernetesException">They can't be read.</exception>
    public bool IsOutdated => KubernetesConfiguration.Digest(_target) != _digest;

    /// <param name="server">The failover server; null for the configured one.</param>
    /// <exception cref="KubernetesException">The configuration can't be used.</exception>
    public static ApiAccess Load(KubernetesTarget target, IPEndPoint? server, TimeProvider time) => new(target, server, time);

    public void Dispose() => Client.Dispose();

    /// <summary>Appends a path from the API's root to the server's URL, which may have a path itself.</summary>
    public Uri UrlOf(string path) => new(Client.BaseUri.GetLeftPart(UriPartial.Path).TrimEnd('/') + path);

    private static k8s.Kubernetes CreateClient(KubernetesConfiguration loaded, int? receiveBufferBytes)
    {
        var configuration = loaded.Client;
        // Each request has its own deadline, and a watch has none.
        configuration.HttpClientTimeout = Timeout.InfiniteTimeSpan;
        configuration.UserAgent = "fabric";
        // Give each watch its own connection, so that a slow or broken one does not affect the others.
        configuration.DisableHttp2 = true;
        // KubernetesClient would not verify the name in the server's certificate.
        var authorities = configuration.SslCaCerts;
        configuration.SslCaCerts = null;
        configuration.FirstMessageHandlerSetup = handler =>
        {
            handler.AllowAutoRedirect = false;
            handler.UseCookies = false;
            handler.ActivityHeadersPropagator = null;
            handler.ConnectTimeout = TimeSpan.FromSeconds(5);
            handler.PooledConnectionIdleTimeout = TimeSpan.FromSeconds(60);
            handler.ConnectCallback = (context, token) => KeepAliveConnection.ConnectAsync(context, receiveBufferBytes, token);
            handler.SslOptions.ClientCertificateContext = loaded.Certificate;
            handler.Proxy = ApiProxy.For(new Uri(configuration.Host), loaded.ProxyUrl, Environment.GetEnvironmentVariable);
            handler.UseProxy = handler.Proxy is not null;
            if (!loaded.Headers.IsEmpty)
            {
                handler.PlaintextStreamFilter = (context, _) => ValueTask.FromResult(context.InitialRequestMessage.Method == HttpMethod.Connect
                    ? context.PlaintextStream : new RepeatedHeaderStream(context.PlaintextStream, loaded.Headers));
            }
            if (authorities is not null)
                handler.SslOptions.RemoteCertificateValidationCallback = new TrustedAuthorities(authorities).VerifyServer;
        };
        return new k8s.Kubernetes(configuration);
    }
}
