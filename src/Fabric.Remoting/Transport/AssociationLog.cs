using Akka.Event;
using Microsoft.Extensions.Logging;

namespace Fabric.Remoting;

/// <summary>Logs why connections between agents close or fail to open. Thread-safe.</summary>
/// <remarks>Akka reconnects to a dead agent every few seconds, so each message is logged at most once a minute.</remarks>
public sealed class AssociationLog(ILogger log, TimeProvider time)
{
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(1);

    /// <summary>Further reports within <see cref="RepeatAfter"/> are dropped.</summary>
    private const int MaxReports = 200;

    private readonly Dictionary<string, long> _reported = new(StringComparer.Ordinal);

    /// <summary>Forwards Akka's warnings about causes that the transport can't see: a failed protocol handshake, gating and quarantine.</summary>
    public void OnAkkaLog(LogEvent e)
    {
        if (e.LogLevel() >= Akka.Event.LogLevel.WarningLevel && $"{e.Message}".Split('\n')[0] is var text
            && (text.Contains("associat", StringComparison.OrdinalIgnoreCase) || text.Contains("quarantin", StringComparison.OrdinalIgnoreCase))
            && ShouldLog($"{text} {e.Cause?.GetBaseException().Message}"))
            log.LogInformation("remoting: Akka: {Reason}", e.Cause is { } cause ? $"{text.Trim()} ({cause.GetBaseException().Message})" : text.Trim());
    }

    internal void LogClosed(string? host, bool isInbound, string cause)
    {
        var direction = isInbound ? "from" : "to";
        if (ShouldLog($"{direction} {host} {cause}"))
            log.LogInformation("remoting: the connection {Direction} {Peer} ended: {Reason}", direction, host, cause);
    }

    internal void LogConnectFailed(string? host, string cause)
    {
        if (ShouldLog($"{host} {cause}"))
            log.LogInformation("remoting: no connection to {Peer}: {Reason}", host, cause);
    }

    private bool ShouldLog(string key)
    {
        lock (_reported)
        {
            foreach (var old in _reported.Where(r => time.GetElapsedTime(r.Value) >= RepeatAfter).Select(r => r.Key).ToArray())
                _reported.Remove(old);
            return _reported.Count < MaxReports && _reported.TryAdd(key, time.GetTimestamp());
        }
    }
}
