using System.Text.Json;

namespace Fabric.FlowRecords.Agent;

/// <summary>Appends one line of JSON for each record. A full file is renamed to <c>PATH.1</c>, replacing the previous one.</summary>
internal sealed class JsonLinesSink(string path, long maxBytes = 64 << 20) : IFlowSink
{
    public async Task SendAsync(IReadOnlyList<TrafficRecord> records, CancellationToken cancellationToken)
    {
        using var lines = new MemoryStream();
        foreach (var record in records)
        {
            JsonSerializer.Serialize(lines, record, TrafficJson.Default.TrafficRecord);
            lines.WriteByte((byte)'\n');
        }
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            if (new FileInfo(path) is { Exists: true, Length: > 0 } file && file.Length + lines.Length > maxBytes)
                File.Move(path, $"{path}.1", overwrite: true);
            await AppendAsync(lines, cancellationToken);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    public void Dispose()
    {
        // The file is opened for each batch, so that logrotate may move it.
    }

    private async Task AppendAsync(MemoryStream lines, CancellationToken cancellationToken)
    {
        await using var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.Append, Access = FileAccess.Write, Share = FileShare.ReadWrite, BufferSize = 0,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead,
        });
        var before = file.CanSeek ? file.Length : (long?)null;
        try
        {
            await file.WriteAsync(lines.GetBuffer().AsMemory(0, (int)lines.Length), cancellationToken);
        }
        catch (IOException) when (before is { } length)
        {
            // A full disk must not leave a partial line, because the batch is sent again.
            file.SetLength(length);
            throw;
        }
    }
}
