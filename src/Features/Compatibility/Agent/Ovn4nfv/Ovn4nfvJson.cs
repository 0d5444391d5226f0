using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>Serializes ovn4nfv's objects with the same options as other <see cref="IApiObject"/>s.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(Ovn4nfvObject))]
internal sealed partial class Ovn4nfvJson : JsonSerializerContext;
