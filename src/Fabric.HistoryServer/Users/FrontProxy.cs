using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Fabric.Archive;
using Fabric.Kubernetes;
using Microsoft.AspNetCore.Http;

namespace Fabric.HistoryServer;

/// <summary>Authenticates the API server, and reads the user from its headers (kubernetes.io, "Configure the Aggregation Layer").</summary>
internal sealed class FrontProxy
{
    private const string Namespace = "kube-system", ConfigMap = "extension-apiserver-authentication";

    private readonly X509Certificate2Collection _authorities = [];
    private readonly string[] _allowedNames, _userHeaders, _uidHeaders, _groupHeaders, _extraPrefixes;

    /// <param name="data">The data of the ConfigMap in which the API server publishes its settings.</param>
    /// <exception cref="IOException">The aggregation layer is not configured.</exception>
    public FrontProxy(IReadOnlyDictionary<string, string> data)
    {
        try
        {
            _authorities.ImportFromPem(data.GetValueOrDefault("requestheader-client-ca-file"));
            (_allowedNames, _userHeaders, _uidHeaders) = (ReadList("allowed-names"), ReadList("username-headers"), ReadList("uid-headers"));
            (_groupHeaders, _extraPrefixes) = (ReadList("group-headers"), ReadList("extra-headers-prefix"));
        }
        catch (Exception e) when (e is CryptographicException or JsonException or InvalidOperationException)
        {
            throw new IOException($"the ConfigMap {Namespace}/{ConfigMap} is invalid: {e.Message}", e);
        }

        if (_authorities.Count == 0 || _userHeaders.Length == 0)
            throw new IOException("the API server has no aggregation layer: give it the options --requestheader-… and --proxy-client-…");

        string[] ReadList(string key) => JsonElement.Parse(data.GetValueOrDefault($"requestheader-{key}", "null")) is { ValueKind: not JsonValueKind.Null } list
            ? [.. list.EnumerateArray().Select(item => $"{item}")]
            : [];
    }

    public static async Task<FrontProxy> ReadAsync(IKubernetesReader api, CancellationToken cancellationToken) =>
        new((await api.GetAsync(ConfigMapObject.Resource, Namespace, ConfigMap, cancellationToken)).Data?.ToDictionary() ?? []);

    /// <summary>Lets only the API server complete a handshake.</summary>
    public SslServerAuthenticationOptions TlsOptions(ArchiveTls tls, Action<string> onRefused) => tls.CreateServerOptions(_authorities,
        client => _allowedNames.Length == 0 || _allowedNames.Contains(CommonNameOf(client))
            ? null
            : $"its certificate '{client.Subject}' has none of the API server's --requestheader-allowed-names",
        onRefused);

    /// <returns>Null if the headers name no user.</returns>
    public AccessReviewSpec? UserOf(IHeaderDictionary headers)
    {
        var extra = new SortedDictionary<string, string[]>(StringComparer.Ordinal);
        foreach (var header in headers.Keys)
        {
            if (Array.Find(_extraPrefixes, prefix => header.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)) is { } found)
                extra[Uri.UnescapeDataString(header[found.Length..].ToLowerInvariant())] = Values(header);
        }

        return Values(_userHeaders) is [var user, ..]
            ? new AccessReviewSpec(null, user, Values(_uidHeaders).FirstOrDefault(), Values(_groupHeaders), extra)
            : null;

        string[] Values(params string[] names) => [.. names.SelectMany(name => headers[name]).OfType<string>().Where(value => value.Length > 0)];
    }

    /// <summary>The subject's common name. If there are several, the last one counts, as in Go.</summary>
    private static string? CommonNameOf(X509Certificate2 certificate) => certificate.SubjectName.EnumerateRelativeDistinguishedNames(reversed: true)
        .FirstOrDefault(name => !name.HasMultipleElements && name.GetSingleElementType().Value == "2.5.4.3")?.GetSingleElementValue();
}
