using System.Buffers.Binary;
using Fabric.Datapath.Reconcile;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Base;

/// <summary>Keeps slices in files beside the CNI socket. That directory is in memory: it has room when the disk is full, until a reboot.</summary>
/// <remarks>A file begins with the incarnation of its writer.</remarks>
/// <param name="previousIncarnation">That of the last agent whose start is in the journal.</param>
public sealed class UnjournalledSliceFiles(string socketPath, long incarnation, long previousIncarnation, ILogger<UnjournalledSliceFiles> log)
    : IUnjournalledSlices
{
    private bool _hasWarned;

    /// <summary>The files that an agent with this socket has left.</summary>
    public static string[] List(string socketPath) => Path.GetDirectoryName(socketPath) is { } directory && Directory.Exists(directory)
        ? Directory.GetFiles(directory, $"{Path.GetFileName(socketPath)}.unjournalled-*")
        : [];

    public byte[]? Read(string name)
    {
        byte[] content = [];
        Try(() => content = File.Exists(PathOf(name)) ? File.ReadAllBytes(PathOf(name)) : []);
        var isCurrent = BinaryPrimitives.TryReadInt64LittleEndian(content, out var writer) && writer >= previousIncarnation;
        return isCurrent ? content[sizeof(long)..] : null;
    }

    public void Write(string name, byte[] json)
    {
        var header = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(header, incarnation);
        Try(() => AtomicFile.Write(PathOf(name), [.. header, .. json], AtomicFile.Private));
    }

    public void Delete(string name) => Try(() => File.Delete(PathOf(name)));

    private string PathOf(string name) => $"{socketPath}.unjournalled-{name}";

    private void Try(Action access)
    {
        try
        {
            access();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasWarned)
                log.LogWarning("changes that are not journalled can't be kept for the next agent: {Reason}", e.Message);
            _hasWarned = true;
        }
    }
}
