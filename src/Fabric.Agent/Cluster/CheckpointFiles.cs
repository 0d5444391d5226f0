using Fabric.Agent.Base;
using Fabric.Cluster;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Keeps this node's copy (replica) of each cluster event stream's state in a JSON file in the state directory.</summary>
public sealed class CheckpointFiles(string stateDirectory, ILogger log) : ICheckpointStore
{
    private readonly string _folder = Path.Combine(stateDirectory, "replicas");
    private volatile bool _isFailing;

    public byte[]? Read(PersistenceId stream)
    {
        byte[]? content = null;
        Try(stream, "read", path => content = File.Exists(path) ? File.ReadAllBytes(path) : null);
        return content;
    }

    public Task<int?> WriteAsync(PersistenceId stream, Func<byte[]> encode) => Task.Run<int?>(() =>
    {
        var content = encode();
        var isWritten = Try(stream, "saved", path =>
        {
            Directory.CreateDirectory(_folder, AtomicFile.Private | UnixFileMode.UserExecute);
            AtomicFile.WriteIfChanged(path, content, AtomicFile.Private);
        });
        return isWritten ? content.Length : null;
    });

    public void Delete(PersistenceId stream) => Try(stream, "deleted", File.Delete);

    private bool Try(PersistenceId stream, string verb, Action<string> action)
    {
        try
        {
            action(Path.Combine(_folder, $"{stream.Kind}.{Uri.EscapeDataString(stream.Key)}.json"));
            _isFailing = false;
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_isFailing)
                log.LogWarning("this node's replica of {Stream} can't be {Operation}: {Reason}", stream, verb, e.Message);
            _isFailing = true;
            return false;
        }
    }
}
