using System.Text.Encodings.Web;
using System.Text.Json;
using Fabric.Archive;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Logs each query with its user, before it is answered. Values are JSON strings, so that a user can't forge a field.</summary>
internal sealed partial class AuditLog(ServerMetrics metrics, ILogger<AuditLog> log)
{
    /// <param name="ns">The namespace of a query by a team (a namespace-scoped user); null for the whole cluster.</param>
    public void RecordQuery(string user, string? ns, IEnumerable<string> arguments)
    {
        metrics.CountQuery(isTeam: ns is not null);
        var (quotedUser, scope, query) = (Quote(user), Quote(ns ?? "*"), string.Join(',', arguments.Select(Quote)));
        LogQuery(quotedUser, scope, query);
    }

    /// <inheritdoc cref="RecordQuery"/>
    public void RecordRefusal(string user, string? ns, ArchiveException refusal)
    {
        metrics.CountRejectedQuery((int)refusal.Status);
        LogRefused(Quote(user), Quote(ns ?? "*"), Quote(refusal.Message));
    }

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    [LoggerMessage(1, LogLevel.Information, "user={User} namespace={Namespace} question=[{Question}]")]
    private partial void LogQuery(string user, string @namespace, string question);

    [LoggerMessage(2, LogLevel.Warning, "user={User} namespace={Namespace} refused={Reason}")]
    private partial void LogRefused(string user, string @namespace, string reason);
}
