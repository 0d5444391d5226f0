using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Policy.Agent;

/// <summary>A policy's status. In that of a ClusterNetworkPolicy, each network plugin has conditions of its own.</summary>
internal sealed record PolicyStatusObject(ObjectMeta Metadata, PolicyStatus? Status = null) : IApiObject
{
    public const string AcceptedType = "fabric.cni.dev/Accepted";

    /// <returns>Null if this kind of policy has no status.</returns>
    public static ResourceKind<PolicyStatusObject>? ResourceOf(PolicyRef policy) =>
        PolicyKinds.Named(policy.Kind) is { } kind && kind != NetworkPolicyObject.Resource && kind != MultiNetworkPolicyObject.Resource
            ? new(kind.Group, kind.Version, kind.Kind, kind.Plural, kind.IsNamespaced, PolicyStatusJson.Default.PolicyStatusObject) { Versions = kind.Versions }
            : null;

    public static ObjectCondition Condition(PolicyDefinition policy, DateTimeOffset at) => policy.Problems.IsEmpty
        ? new ObjectCondition(AcceptedType, "True", "Enforced", "all of it is enforced", at)
        : new ObjectCondition(AcceptedType, "False", "Faulty", PolicyFaultReporter.FormatProblems(policy), at);

    /// <summary>Sets this condition and leaves all others alone.</summary>
    public static ApiPatch Patch(ResourceKind kind, string name, ObjectCondition condition)
    {
        var applied = new JsonObject
        {
            ["apiVersion"] = kind.ApiVersion,
            ["kind"] = kind.Kind,
            ["metadata"] = new JsonObject { ["name"] = name },
            ["status"] = new JsonObject { ["conditions"] = new JsonArray(JsonSerializer.SerializeToNode(condition, PolicyStatusJson.Default.ObjectCondition)) },
        };
        return new ApiPatch.Apply(JsonSerializer.SerializeToUtf8Bytes(applied, PolicyStatusJson.Default.JsonObject), "fabric", Force: true);
    }
}

internal sealed record PolicyStatus(ImmutableArray<ObjectCondition>? Conditions = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(PolicyStatusObject))]
[JsonSerializable(typeof(ObjectCondition))]
[JsonSerializable(typeof(JsonObject))]
internal sealed partial class PolicyStatusJson : JsonSerializerContext;
