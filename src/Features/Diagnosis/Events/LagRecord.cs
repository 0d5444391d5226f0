using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A time in which a node had received changes, and had not put them into effect.</summary>
/// <param name="From">When the oldest of the changes was received. It identifies the record.</param>
/// <param name="Kinds">What had changed, such as "network policies".</param>
/// <param name="To">Null if it is ongoing.</param>
public sealed record LagRecord(DateTimeOffset From, [property: Redact(Sensitive.Identifier)] ImmutableArray<string> Kinds, DateTimeOffset? To = null)
{
    [JsonIgnore]
    public Period Period => new(From, To ?? DateTimeOffset.MaxValue);

    /// <summary>The warning about a lag that is ongoing.</summary>
    public EvidenceGap ToGap() =>
        EvidenceGap.Always($"it lags. Changes of {DiagnosisText.List(Kinds)} since {Rfc3339TimeConverter.Text(From)} are not in effect yet");
}
