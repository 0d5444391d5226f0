using System.Net;
using Fabric.Archive;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Logs refused connections and requests. Each kind has its own rate limit, because one fault refuses all agents. Thread-safe.</summary>
internal sealed partial class RefusalLog(TimeProvider time, ILogger<RefusalLog> log)
{
    private readonly WarningLimiter _connections = new(time), _uploads = new(time), _failures = new(time);

    public void RecordConnection(string port, EndPoint? client, string reason)
    {
        if (_connections.TryAcquire())
            LogConnection(port, AddressOf(client), reason);
    }

    /// <param name="segment">Null if the upload has no valid header.</param>
    public void RecordUpload(SegmentId? segment, IPAddress? client, string reason)
    {
        if (_uploads.TryAcquire())
            LogUpload(segment?.Node.Value ?? "an unknown node", AddressOf(client), reason);
    }

    public void RecordFailure(string reason)
    {
        if (_failures.TryAcquire())
            LogFailure(reason);
    }

    private static string AddressOf(EndPoint? client) => AddressOf((client as IPEndPoint)?.Address);

    private static string AddressOf(IPAddress? client) => $"{(client is { IsIPv4MappedToIPv6: true } ? client.MapToIPv4() : client)}";

    [LoggerMessage(1, LogLevel.Warning, "refused a connection to the port for {Port} from {Client}: {Reason}")]
    private partial void LogConnection(string port, string client, string reason);

    [LoggerMessage(2, LogLevel.Warning, "refused an upload for {Node} from {Client}: {Reason}")]
    private partial void LogUpload(string node, string client, string reason);

    [LoggerMessage(3, LogLevel.Warning, "a request failed: {Reason}")]
    private partial void LogFailure(string reason);
}
