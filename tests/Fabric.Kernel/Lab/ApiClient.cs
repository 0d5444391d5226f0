using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.KubernetesApi;

namespace Fabric.Kernel;

/// <summary>Writes objects of any kind to the API server that scripts/test-kernel.sh runs. kubectl would take seconds for each call in the guest.</summary>
internal sealed class ApiClient : IDisposable
{
    private readonly HttpClient _http;

    /// <param name="kubeconfig">A JSON file as <see cref="LabApi"/> writes it, with a token file.</param>
    public ApiClient(string kubeconfig)
    {
        var configuration = JsonNode.Parse(File.ReadAllText(kubeconfig))!;
        var cluster = configuration["clusters"]![0]!["cluster"]!;
        var handler = new SocketsHttpHandler();
        if (cluster["certificate-authority"] is { } authority)
        {
            handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile($"{authority}") },
            };
        }
        _http = new HttpClient(handler) { BaseAddress = new Uri($"{cluster["server"]}") };
        _http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Bearer", File.ReadAllText($"{configuration["users"]![0]!["user"]!["tokenFile"]}"));
    }

    public Uri Server => _http.BaseAddress!;

    /// <summary>Creates the one object of a manifest.</summary>
    public async Task<ApiObject> CreateAsync(string manifest)
    {
        var wanted = Fabric.KubernetesApi.Manifest.Read(manifest).Single();
        var (version, kind, metadata) = ($"{wanted["apiVersion"]}", $"{wanted["kind"]}".ToLowerInvariant(), wanted["metadata"]!);
        var plural = kind.EndsWith('y') ? kind[..^1] + "ies" : kind.EndsWith('s') ? kind + "es" : kind + "s";
        var collection = $"/{(version == "v1" ? "api" : "apis")}/{version}{(metadata["namespace"] is { } name ? $"/namespaces/{name}" : "")}/{plural}";
        var created = await SendAsync(HttpMethod.Post, collection, wanted.ToJsonString());
        return new ApiObject(this, $"{collection}/{metadata["name"]}", $"{created["metadata"]!["uid"]}");
    }

    public async Task<JsonNode> SendAsync(HttpMethod method, string path, string? json = null)
    {
        using var request = new HttpRequestMessage(method, path);
        if (json is not null)
            request.Content = new StringContent(json, Encoding.UTF8, method == HttpMethod.Patch ? "application/merge-patch+json" : "application/json");
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? JsonNode.Parse(text)! : throw new InvalidOperationException($"{method} {path}: {text}");
    }

    public void Dispose() => _http.Dispose();
}
