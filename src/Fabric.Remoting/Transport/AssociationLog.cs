using Akka.Event;

namespace Fabric.Remoting;

/// <summary>Logs why connections between agents close or fail to open. Thread-safe.</summary>
/// <remarks>Akka reconnects to a dead agent every few seconds, so each message is logged at most once a minute.</remarks>
public sealed class AssociationLog(Action<string> report, TimeProvider time)
{
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(1);

    /// <summary>Further reports within <see cref="RepeatAfter"/> are dropped.</summary>
    private const int MaxReports = 200;

    private readonly Dictionary<string, long> _reported = new(StringComparer.Ordinal);

    /// <summary>Forwards Akka's warnings about causes that the transport can't see: a failed protocol handshake, gating and quarantine.</summary>
    public void OnAkkaLog(LogEvent e)
    {
        if (e.LogLevel() >= LogLevel.WarningLevel && $"{e.Message}".Split('\n')[0] is var text
            && (text.Contains("associat", StringComparison.OrdinalIgnoreCase) || text.Contains("quarantin", StringComparison.OrdinalIgnoreCase)))
            Report($"Akka: {text.Trim()}{(e.Cause is { } cause ? $" ({cause.GetBaseException().Message})" : "")}");
    }

    internal void LogClosed(string? host, bool isInbound, string cause) => Report($"the connection {(isInbound ? "from" : "to")} {host} ended: {cause}");

    internal void LogConnectFailed(string? host, string cause) => Report($"no connection to {host}: {cause}");

    private void Report(string text)
    {
        lock (_reported)
        {
            foreach (var old in _reported.Where(r => time.GetElapsedTime(r.Value) >= RepeatAfter).Select(r => r.Key).ToArray())
                _reported.Remove(old);
            if (_reported.Count >= MaxReports || !_reported.TryAdd(text, time.GetTimestamp()))
                return;
        }
        report(text);
    }
}
