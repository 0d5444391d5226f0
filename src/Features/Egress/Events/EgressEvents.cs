using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Egress;

internal sealed class EgressEvents : FeatureEvents
{
    public override string StreamKind => EgressChanged.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events.AddObserved("egress-changed/1", EgressJson.Default.EgressChanged);

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("egress-set/1", EgressEventJson.Default.EgressSet)
        .Add("egress-removed/1", EgressEventJson.Default.EgressRemoved)
        .Add("egress-numbers-rested/1", EgressEventJson.Default.EgressQuarantineEnded);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(EgressEvent.EgressSet))]
[JsonSerializable(typeof(EgressEvent.EgressRemoved))]
[JsonSerializable(typeof(EgressEvent.EgressQuarantineEnded))]
internal sealed partial class EgressEventJson : JsonSerializerContext;
