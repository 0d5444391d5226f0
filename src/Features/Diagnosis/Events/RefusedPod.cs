using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A pod whose CNI ADD the node refused.</summary>
/// <param name="Labels">As <c>KEY=VALUE,…</c>.</param>
/// <param name="Message">The error that the runtime got.</param>
public sealed record RefusedPod(DateTimeOffset At, [property: Redact(Sensitive.Namespace)] string Namespace, [property: Redact(Sensitive.Pod)] string Name,
    [property: Redact(Sensitive.Selector)] string Labels, string Message)
{
    [JsonIgnore]
    public string Key => $"{Namespace}/{Name}";
}
