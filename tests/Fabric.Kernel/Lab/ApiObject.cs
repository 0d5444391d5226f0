using System.Text.Json.Nodes;

namespace Fabric.Kernel;

/// <summary>An object in the API; disposing it deletes it.</summary>
internal sealed class ApiObject(ApiClient api, string path, string uid) : IAsyncDisposable
{
    public string Uid => uid;

    public Task<JsonNode> GetAsync() => api.SendAsync(HttpMethod.Get, path);

    public Task SetStatusAsync(string json) => api.SendAsync(HttpMethod.Patch, $"{path}/status", $$"""{"status": {{json}} }""");

    public async ValueTask DisposeAsync() => await api.SendAsync(HttpMethod.Delete, path);
}
