using System.Text.Json;

namespace Fabric.TestRunner;

/// <summary>The shards' results, each under the hash of what it tested, and each shard's last green one. All checkouts of a user share them.</summary>
internal sealed class ResultStore(string folder)
{
    private const string LastGreen = "last-green";

    /// <summary>Null if there is none, or its file is damaged.</summary>
    public PartResult? Find(string shard, string hash) => Read(PathOf(shard, hash));

    /// <summary>For any tree; null as for <see cref="Find"/>.</summary>
    public PartResult? FindLastGreen(string shard) => Read(PathOf(shard, LastGreen));

    public void Save(string shard, string hash, PartResult result)
    {
        Directory.CreateDirectory(folder);
        Write(PathOf(shard, hash), result);
        if (result.IsGreen)
            Write(PathOf(shard, LastGreen), result);
    }

    private static PartResult? Read(string path)
    {
        try
        {
            return JsonSerializer.Deserialize<PartResult>(File.ReadAllBytes(path), JsonSerializerOptions.Web);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            return null;
        }
    }

    private static void Write(string path, PartResult result)
    {
        var temporary = $"{path}.{Environment.ProcessId}";
        File.WriteAllBytes(temporary, JsonSerializer.SerializeToUtf8Bytes(result, JsonSerializerOptions.Web));
        File.Move(temporary, path, overwrite: true);
    }

    private string PathOf(string shard, string key) => Path.Combine(folder, $"{shard}-{key}.json");
}
