using System.Text.Json;

namespace Fabric.TestRunner;

/// <summary>The shards' results, each under the hash of what it tested. All checkouts of a user share them.</summary>
internal sealed class ResultStore(string folder)
{
    /// <summary>Null if there is none, or its file is damaged.</summary>
    public PartResult? Find(string shard, string hash)
    {
        try
        {
            return JsonSerializer.Deserialize<PartResult>(File.ReadAllBytes(PathOf(shard, hash)), JsonSerializerOptions.Web);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            return null;
        }
    }

    public void Save(string shard, string hash, PartResult result)
    {
        Directory.CreateDirectory(folder);
        var temporary = $"{PathOf(shard, hash)}.{Environment.ProcessId}";
        File.WriteAllBytes(temporary, JsonSerializer.SerializeToUtf8Bytes(result, JsonSerializerOptions.Web));
        File.Move(temporary, PathOf(shard, hash), overwrite: true);
    }

    private string PathOf(string shard, string hash) => Path.Combine(folder, $"{shard}-{hash}.json");
}
