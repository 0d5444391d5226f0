using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Egress.Agent;

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(Egresses.State), TypeInfoPropertyName = "EgressesState")]
internal sealed partial class EgressStateJson : JsonSerializerContext;

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(EgressAddressObject))]
internal sealed partial class EgressObjectJson : JsonSerializerContext;
