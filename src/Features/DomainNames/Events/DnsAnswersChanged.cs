using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>A change of the DNS answers recorded for a node's pods.</summary>
/// <param name="Gone">The attachments (pod interfaces) whose answers are all removed. This is applied first.</param>
public sealed record DnsAnswersChanged(ImmutableArray<PodAnswersChanged> Pods, ImmutableArray<AttachmentId> Gone) : IPodEvent
{
    public bool IsAbout(string pod) => Pods.Any(p => p.Pod == pod);

    public string Describe()
    {
        var changes = Pods.Sum(p => p.Set.Length + p.Evicted.Length + p.Forgotten.Length) + Gone.Length;
        var first = Pods.SelectMany(p => p.Set.Select(answer => $"pod {p.Pod}: {answer}")
            .Concat(p.Evicted.Select(key => $"pod {p.Pod}: {key.Address} for {key.Name} was evicted"))).FirstOrDefault();
        return first is null ? "old answers were forgotten" : changes > 1 ? $"{first}, and {changes - 1} more" : first;
    }
}

/// <param name="Pod">NAMESPACE/NAME.</param>
/// <param name="Set">New answers, and those that were renewed or have expired.</param>
/// <param name="Evicted">Valid answers that were evicted because the pod reached a limit.</param>
/// <param name="Forgotten">Expired and untrusted answers that are no longer kept.</param>
public sealed record PodAnswersChanged(
    AttachmentId Attachment,
    [property: Redact(Sensitive.PodKey)] string Pod,
    ImmutableArray<DnsAnswer> Set,
    ImmutableArray<DnsAnswerKey> Evicted,
    ImmutableArray<DnsAnswerKey> Forgotten)
{
    public bool ContainsAddress(IpAddress address) => Set.Any(a => a.Address == address) || Evicted.Concat(Forgotten).Any(key => key.Address == address);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(DnsAnswersChanged))]
public sealed partial class DnsJson : JsonSerializerContext;
