using System.Collections.Immutable;
using System.Text;
using k8s;
using k8s.Authentication;
using k8s.KubeConfigModels;
using YamlDotNet.RepresentationModel;

namespace Fabric.Kubernetes;

/// <summary>The cluster and the user of one context of a kubeconfig. Invalid content throws a <see cref="FormatException"/>.</summary>
/// <remarks>KubernetesClient's parser needs reflection, and its model lacks several fields that kubectl supports.</remarks>
internal sealed class KubeconfigContext
{
    private readonly KubeconfigSection _cluster;
    private readonly KubeconfigSection _user;

    /// <param name="name">Null: the current context.</param>
    public KubeconfigContext(string file, string? name)
    {
        if (!File.Exists(file))
            throw new FileNotFoundException("there is no such kubeconfig file");
        if (YamlInput.Load(YamlInput.ReadFile(file)) is not [{ RootNode: YamlMappingNode node }, ..])
            throw new FormatException("it is empty or not a YAML mapping");
        var root = new KubeconfigSection(node, Path.GetDirectoryName(Path.GetFullPath(file))!);
        name ??= root.Text("current-context") ?? throw new FormatException("it has no current-context; set one with kubectl config use-context");
        var context = Entry("context", name);
        _cluster = Entry("cluster", context.Text("cluster") ?? throw new FormatException($"context '{name}' names no cluster"));
        _user = context.Text("user") is { } user ? Entry("user", user) : new KubeconfigSection([], "");

        KubeconfigSection Entry(string kind, string entryName) =>
            root.FindEntry($"{kind}s", entryName)?.Section(kind)
            ?? throw new FormatException($"it has no {kind} '{entryName}'; see kubectl config get-{kind}s");
    }

    /// <summary>The files that it refers to, except the token's, which <see cref="TokenFile"/> reloads.</summary>
    public IEnumerable<string> Files =>
        new[] { _cluster.FilePath("certificate-authority"), _user.FilePath("client-certificate"), _user.FilePath("client-key") }.OfType<string>();

    /// <summary>Reads the files, and runs the credential plugin if there is one.</summary>
    public KubernetesConfiguration Resolve(TimeProvider time)
    {
        var client = ServerConfiguration();
        (client.AccessToken, client.Username, client.Password) = (_user.Text("token"), _user.Text("username"), _user.Text("password"));
        var (certificate, key) = (ReadPem(_user, "client-certificate"), ReadPem(_user, "client-key"));
        DateTimeOffset? expiry = null;
        if (_user.Section("auth-provider") is { IsEmpty: false } provider)
            UseAuthProvider(client, provider);
        if (_user.FilePath("tokenFile") is { } tokenFile)
            client.TokenProvider = new TokenFile(tokenFile, time);
        // Static credentials take precedence over a plugin, as in client-go.
        if (_user.Section("exec") is { IsEmpty: false } exec && certificate is null && client is { AccessToken: null, TokenProvider: null, Username: null })
            (client.AccessToken, certificate, key, expiry) = CredentialPlugin.Run(exec, _cluster);
        if (certificate is null != key is null)
            throw new FormatException("the user has only one of client certificate and client key; it needs both");
        client.AccessToken = client.AccessToken is { } token ? HeaderValue("the token", token.Trim()) : null;
        return new KubernetesConfiguration(client)
        {
            Certificate = certificate is null ? null : Actors.ClientCertificate.Read(certificate, key!),
            ExpiresAt = expiry,
            ProxyUrl = _cluster.Text("proxy-url"),
            Headers = ImpersonationHeaders(),
        };
    }

    /// <summary>The text of the file that a field names, or of its inline form <c>KEY-data</c>.</summary>
    public static string? ReadPem(KubeconfigSection section, string key) => section.FilePath(key) is { } file ? YamlInput.ReadFile(file)
        : section.Text($"{key}-data") is { } data ? Encoding.UTF8.GetString(Convert.FromBase64String(data)) : null;

    private KubernetesClientConfiguration ServerConfiguration()
    {
        var server = _cluster.Text("server");
        if (!Uri.TryCreate(server, UriKind.Absolute, out var url) || url.Scheme is not ("https" or "http"))
            throw new FormatException($"server '{server}' must be a URL such as https://HOST:6443");
        var endpoint = new ClusterEndpoint
        {
            Server = server,
            TlsServerName = _cluster.Text("tls-server-name"),
            SkipTlsVerify = _cluster.Flag("insecure-skip-tls-verify"),
            CertificateAuthority = _cluster.FilePath("certificate-authority"),
            CertificateAuthorityData = _cluster.Text("certificate-authority-data"),
        };
        return KubernetesClientConfiguration.BuildConfigFromConfigObject(new K8SConfiguration
        {
            Clusters = [new() { Name = server, ClusterEndpoint = endpoint }],
            Contexts = [new() { Name = server, ContextDetails = new() { Cluster = server } }],
        }, server);
    }

    private static void UseAuthProvider(KubernetesClientConfiguration client, KubeconfigSection provider)
    {
        var config = provider.Section("config");
        if (provider.Text("name") != "oidc" || config.Text("id-token") is not { } token)
            throw new FormatException($"auth-provider '{provider.Text("name")}' can't be used, only oidc with an id-token; use a credential plugin (exec)");
        client.AccessToken = token;
        if ((config.Text("client-id"), config.Text("idp-issuer-url"), config.Text("refresh-token")) is ({ } id, { } issuer, { } refresh))
            client.TokenProvider = new OidcTokenProvider(id, config.Text("client-secret"), issuer, token, refresh);
    }

    private ImmutableArray<(string Name, string Value)> ImpersonationHeaders()
    {
        var extra = _user.Section("as-user-extra");
        List<(string Name, string Value)> headers =
        [
            .. _user.Texts("as-groups").Select(group => ("Impersonate-Group", group)),
            .. extra.Keys.SelectMany(key => extra.Texts(key).Select(value => ($"Impersonate-Extra-{Uri.EscapeDataString(key)}", value))),
        ];
        if (_user.Text("as-uid") is { } uid)
            headers.Add(("Impersonate-Uid", uid));
        if (_user.Text("as") is { } user)
            headers.Add(("Impersonate-User", user));
        else if (headers.Count > 0)
            throw new FormatException("as-groups, as-uid and as-user-extra need a user name in the field 'as'");
        return [.. headers.Select(header => (header.Name, HeaderValue($"the value for {header.Name}", header.Value)))];
    }

    private static string HeaderValue(string name, string value) =>
        value.Any(char.IsControl) ? throw new FormatException($"{name} contains a line break or another control character; remove it") : value;
}
