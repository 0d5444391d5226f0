using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>One of the object changes that a <see cref="PoliciesChanged"/> merges, with the items of that event that it led to.</summary>
/// <param name="Reason">The object's change, as a sentence.</param>
/// <param name="Rules">The ids of added, changed and removed rules.</param>
/// <param name="Pods">The keys of pods whose policies changed.</param>
/// <param name="Sets">Changed members. An entry without any is a set that was added or removed.</param>
public sealed record PolicyChangeCause(
    [property: Redact(Sensitive.Description), JsonPropertyName("because")] string Reason,
    ImmutableArray<uint> Rules,
    [property: Redact(Sensitive.PodKey)] ImmutableArray<string> Pods,
    ImmutableArray<PeerSetChanged> Sets)
{
    /// <summary>The changed object if it is a policy; else null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PolicyRef? Policy { get; init; }

    /// <param name="subject">A rule's id, a set's name, or a pod, with or without its network.</param>
    public bool IsAbout(string subject) => Rules.Any(id => id.ToString(CultureInfo.InvariantCulture) == subject) || Sets.Any(set => set.Set == subject)
        || Pods.Any(key => key == subject || key.StartsWith($"{subject}@", StringComparison.Ordinal));
}
