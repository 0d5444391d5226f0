using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Policy.Agent;

/// <summary>A ClusterNetworkPolicy's status, in which each network plugin has conditions of its own.</summary>
internal sealed record PolicyStatusObject(ObjectMeta Metadata, PolicyStatus? Status = null) : IApiObject
{
    public const string AcceptedType = "fabric.cni.dev/Accepted";

    public static ResourceKind<PolicyStatusObject> Resource { get; } = new(
        ClusterNetworkPolicyObject.Resource.Group, ClusterNetworkPolicyObject.Resource.Version, ClusterNetworkPolicyObject.Resource.Kind,
        ClusterNetworkPolicyObject.Resource.Plural, IsNamespaced: false, PolicyStatusJson.Default.PolicyStatusObject);

    public static ObjectCondition Condition(PolicyDefinition policy, DateTimeOffset at) => policy.Problems.IsEmpty
        ? new ObjectCondition(AcceptedType, "True", "Enforced", "all of it is enforced", at)
        : new ObjectCondition(AcceptedType, "False", "Faulty", PolicyFaultReporter.FormatProblems(policy), at);

    /// <summary>Sets this condition and leaves all others alone.</summary>
    public static ApiPatch Patch(string name, ObjectCondition condition) => new ApiPatch.Apply(JsonSerializer.SerializeToUtf8Bytes(new JsonObject
    {
        ["apiVersion"] = Resource.ApiVersion,
        ["kind"] = Resource.Kind,
        ["metadata"] = new JsonObject { ["name"] = name },
        ["status"] = new JsonObject { ["conditions"] = new JsonArray(JsonSerializer.SerializeToNode(condition, PolicyStatusJson.Default.ObjectCondition)) },
    }, PolicyStatusJson.Default.JsonObject), "fabric", Force: true);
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
