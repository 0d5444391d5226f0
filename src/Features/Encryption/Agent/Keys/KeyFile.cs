using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Microsoft.Extensions.Logging;

namespace Fabric.Encryption.Agent;

/// <summary>Keeps this node's private keys across reboots. Failures are <see cref="IOException"/>.</summary>
internal interface IKeyStore
{
    /// <returns>The newest is last.</returns>
    ImmutableArray<OwnKey> Load();

    /// <summary>The keys are on the disk when this returns.</summary>
    void Save(ImmutableArray<OwnKey> keys);
}

/// <summary>Stores the private keys in a file in the state directory that only root can read. The only other copy is in the kernel.</summary>
/// <param name="nodeUid">A file that another node wrote is ignored.</param>
internal sealed class KeyFile(string directory, string nodeUid, ILogger log) : IKeyStore
{
    public const string Name = "wireguard-keys.json";

    private readonly string _path = Path.Combine(directory, Name);

    public ImmutableArray<OwnKey> Load()
    {
        if (!File.Exists(_path))
            return [];
        var stored = Parse(WrapAccessErrors(() => File.ReadAllBytes(_path)));
        if (stored?.NodeUid == nodeUid)
            return [.. stored.Keys.Select(key => new OwnKey(new WireGuardKey(key.Generation, key.PublicKey), [.. key.PrivateKey], key.Created))];
        log.LogWarning("{Path} {Problem}, so this node creates a new WireGuard key", _path, stored is null ? "is damaged" : "belongs to another node");
        return [];
    }

    public void Save(ImmutableArray<OwnKey> keys) => WrapAccessErrors(() =>
    {
        if (keys.IsEmpty)
            return AtomicFile.Delete(_path);
        var stored = new StoredKeys(nodeUid,
            [.. keys.Select(key => new StoredKey(key.Key.Generation, key.Key.PublicKey, key.GetPrivateKey().ToArray(), key.Created))]);
        AtomicFile.Write(_path, JsonSerializer.SerializeToUtf8Bytes(stored, KeyFileJson.Default.StoredKeys), AtomicFile.Private);
        return true;
    });

    /// <summary>Returns null for an invalid file. The parser's error is discarded, because it may quote a private key.</summary>
    private static StoredKeys? Parse(byte[] content)
    {
        try
        {
            var stored = JsonSerializer.Deserialize(content, KeyFileJson.Default.StoredKeys);
            return stored?.Keys is [_] or [_, _] && Array.TrueForAll(stored.Keys, key => key?.PrivateKey.Length == PublicKey.Bytes)
                && stored.Keys[^1].Generation - stored.Keys[0].Generation == stored.Keys.Length - 1 ? stored : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static T WrapAccessErrors<T>(Func<T> access)
    {
        try
        {
            return access();
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}

internal sealed record StoredKeys(string NodeUid, StoredKey[] Keys);

internal sealed record StoredKey(int Generation, PublicKey PublicKey, byte[] PrivateKey, DateTimeOffset Created);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(StoredKeys))]
internal sealed partial class KeyFileJson : JsonSerializerContext;
