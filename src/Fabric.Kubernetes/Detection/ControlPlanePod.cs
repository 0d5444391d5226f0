using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>A Pod (core/v1) with its containers' names and command lines, which <see cref="PodObject"/> omits to save memory.</summary>
public sealed record ControlPlanePod(ObjectMeta Metadata, ControlPlanePodSpec? Spec = null) : IApiObject
{
    public static ResourceKind<ControlPlanePod> Resource { get; } =
        new("", "v1", "Pod", "pods", IsNamespaced: true, DetectionJson.Default.ControlPlanePod);
}

public sealed record ControlPlanePodSpec(
    ImmutableArray<ControlPlaneContainer>? Containers = null, ImmutableArray<ControlPlaneContainer>? InitContainers = null, string? NodeName = null);

public sealed record ControlPlaneContainer(ImmutableArray<string>? Command = null, ImmutableArray<string>? Args = null, string? Name = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(ControlPlanePod))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class DetectionJson : JsonSerializerContext;
