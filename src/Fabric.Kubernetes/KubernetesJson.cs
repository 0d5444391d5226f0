using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>The JSON format of API objects: camelCase, nulls omitted, times in whole seconds.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(NodeObject))]
[JsonSerializable(typeof(PodObject))]
[JsonSerializable(typeof(WorkloadObject))]
[JsonSerializable(typeof(EventObject))]
[JsonSerializable(typeof(LeaseObject))]
[JsonSerializable(typeof(SecretObject))]
[JsonSerializable(typeof(ConfigMapObject))]
[JsonSerializable(typeof(NodeNetworkObject))]
[JsonSerializable(typeof(NetworkObject))]
[JsonSerializable(typeof(NamespaceObject))]
[JsonSerializable(typeof(CustomResourceDefinitionObject))]
[JsonSerializable(typeof(ApiStatus))]
[JsonSerializable(typeof(ExecCredential))]
[JsonSerializable(typeof(DeleteOptionsBody))]
[JsonSerializable(typeof(WatchLine))]
[JsonSerializable(typeof(MetadataPatch))]
internal sealed partial class KubernetesJson : JsonSerializerContext;
