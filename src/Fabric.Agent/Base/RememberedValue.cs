using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Agent.Base;

/// <summary>A JSON file in the state directory that caches a value from the Kubernetes API, for a start while the API server is down.</summary>
/// <param name="what">Names the value in messages.</param>
public sealed class RememberedValue<T>(string path, JsonTypeInfo<T> json, string what, Action<string> report)
{
    /// <returns>False if the file is missing or damaged.</returns>
    public bool TryRead(out T value)
    {
        try
        {
            value = JsonSerializer.Deserialize(File.ReadAllBytes(path), json)!;
            return value is not null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            value = default!;
            return false;
        }
    }

    public void Write(T value)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            AtomicFile.Ensure(path, JsonSerializer.SerializeToUtf8Bytes(value, json), AtomicFile.Private);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            report($"{what} can't be saved, so the next start needs the Kubernetes API: {e.Message}");
        }
    }
}
