using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>One finding of <c>fabric check</c>.</summary>
/// <param name="Check">A fixed name such as <c>overlay-port</c>, for programs.</param>
/// <param name="Node">Null if it is about the cluster.</param>
/// <param name="Remedy">What to do about a failure or a warning.</param>
public sealed record CheckResult(string Check, string? Node, CheckStatus Status, string Message, string? Remedy = null)
{
    public static CheckResult Pass(string check, string message) => new(check, null, CheckStatus.Passed, message);

    public static CheckResult Skip(string check, string reason) => new(check, null, CheckStatus.Skipped, reason);

    public static CheckResult Warn(string check, string message, string? remedy) => new(check, null, CheckStatus.Warning, message, remedy);

    public static CheckResult Fail(string check, string message, string? remedy) => new(check, null, CheckStatus.Failed, message, remedy);
}

/// <summary>A check's outcome, from least to most severe.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CheckStatus>))]
public enum CheckStatus
{
    [JsonStringEnumMemberName("passed")]
    Passed,

    [JsonStringEnumMemberName("skipped")]
    Skipped,

    [JsonStringEnumMemberName("warning")]
    Warning,

    [JsonStringEnumMemberName("failed")]
    Failed,
}
