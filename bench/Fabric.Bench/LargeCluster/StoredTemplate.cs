using System.Text;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>An object as kube-apiserver stored it in etcd, to be copied there. Creating 150,000 pods through the API would take ten minutes.</summary>
/// <remarks>Placeholders are replaced by text of the same length, so the protobuf encoding stays valid.</remarks>
internal sealed class StoredTemplate
{
    /// <summary>The most operations that etcd takes in a transaction by default.</summary>
    private const int PerTransaction = 128;

    private static readonly HttpClient s_etcd = new(new SocketsHttpHandler { UseProxy = false });

    private readonly string _url;
    private readonly byte[] _key;
    private readonly byte[] _value;

    private StoredTemplate(string url, byte[] key, byte[] value) => (_url, _key, _value) = (url, key, value);

    /// <param name="path">The object's key below <c>/registry</c>.</param>
    public static async Task<StoredTemplate> ReadAsync(LabKubernetes cluster, string path)
    {
        var key = Encoding.UTF8.GetBytes($"/registry/{path}");
        var found = await CallAsync(cluster.EtcdUrl, "range", new JsonObject { ["key"] = Convert.ToBase64String(key) });
        var value = found["kvs"]?[0]?["value"] ?? throw new InvalidOperationException($"etcd has no object {path}");
        return new StoredTemplate(cluster.EtcdUrl, key, Convert.FromBase64String(value.GetValue<string>()));
    }

    /// <param name="copies">For each copy, the text that replaces each placeholder.</param>
    public async Task CopyAsync(string[] placeholders, IEnumerable<string[]> copies)
    {
        var (inKey, inValue) = (Find(_key, placeholders), Find(_value, placeholders));
        await Parallel.ForEachAsync(copies.Chunk(PerTransaction), async (chunk, _) => await CallAsync(_url, "txn", new JsonObject
        {
            ["success"] = new JsonArray([.. chunk.Select(texts => new JsonObject
            {
                ["requestPut"] = new JsonObject { ["key"] = Fill(_key, inKey, texts), ["value"] = Fill(_value, inValue, texts) },
            })]),
        }));

        string Fill(byte[] template, (int Placeholder, int At)[] places, string[] texts)
        {
            var copy = template.ToArray();
            foreach (var (placeholder, at) in places)
            {
                ArgumentOutOfRangeException.ThrowIfNotEqual(texts[placeholder].Length, placeholders[placeholder].Length);
                Encoding.ASCII.GetBytes(texts[placeholder], copy.AsSpan(at));
            }
            return Convert.ToBase64String(copy);
        }
    }

    public Task DeleteAsync() => CallAsync(_url, "deleterange", new JsonObject { ["key"] = Convert.ToBase64String(_key) });

    private static (int Placeholder, int At)[] Find(byte[] template, string[] placeholders) =>
    [
        .. from placeholder in placeholders.Select(Encoding.ASCII.GetBytes).Index()
           from at in Enumerable.Range(0, template.Length)
           where template.AsSpan(at).StartsWith(placeholder.Item)
           select (placeholder.Index, at),
    ];

    private static async Task<JsonNode> CallAsync(string url, string call, JsonObject request)
    {
        using var response = await s_etcd.PostAsync($"{url}/v3/kv/{call}", new StringContent(request.ToJsonString()));
        return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
    }
}
