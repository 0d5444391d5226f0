using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Agent.Base;

/// <summary>A JSON file in the state directory that caches a value from the Kubernetes API, for a start while the API server is down.</summary>
/// <param name="description">Names the value in messages.</param>
public sealed class FileCachedValue<T>(string path, JsonTypeInfo<T> json, string description, Action<string> report)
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
            AtomicFile.WriteIfChanged(path, JsonSerializer.SerializeToUtf8Bytes(value, json), AtomicFile.Private);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            report($"{description} can't be saved, so the next start needs the Kubernetes API: {e.Message}");
        }
    }
}
