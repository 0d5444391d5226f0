using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>How ovn4nfv's objects are read and written: as <see cref="IApiObject"/>s are.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(WholeSeconds)])]
[JsonSerializable(typeof(Ovn4nfvObject))]
[JsonSerializable(typeof(StatusPatch))]
internal sealed partial class Ovn4nfvJson : JsonSerializerContext;
