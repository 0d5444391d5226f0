using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf;

/// <summary>What this version's policy rules would do to the connections that the last release has recorded.</summary>
/// <param name="Flows">How many flow records were evaluated.</param>
/// <param name="Gaps">What could hide a further cut. Nothing can in a cluster without policies.</param>
public sealed record UpgradeResult(bool HasPolicies, int Flows, ImmutableArray<CutConnection> Cuts, ImmutableArray<UpgradeGap> Gaps);

/// <param name="Node">Null if the gap is not in one node's records.</param>
public sealed record UpgradeGap(NodeName? Node, string Reason);

/// <summary>The connections between two real ends that pass today, and would be denied.</summary>
/// <param name="Client">A workload as <c>NAMESPACE/NAME</c>, nodes or addresses. So is the server.</param>
/// <param name="Port">The server's own port: <c>tcp/8080</c>.</param>
/// <param name="Network">The virtual network; null for the default one.</param>
/// <param name="Via">What the client dialled last; null if that was the server itself.</param>
/// <param name="Causes">One for each end whose policies would deny them.</param>
public sealed record CutConnection(
    string Client, string Server, string Port, NetworkName? Network, string? Via, long Connections, DateTimeOffset Last, ImmutableArray<CutCause> Causes);

/// <param name="Policy">A manifest that allows the connections and isolates no pod; null if no such policy can allow them.</param>
/// <param name="Remedy">What to do instead; null if there is a policy.</param>
public sealed record CutCause(PolicyDirection Direction, StricterRule Rule, string Reason, JsonElement? Policy, string? Remedy);

/// <summary>The ways in which this version's policies are stricter than the last release's.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<StricterRule>))]
public enum StricterRule
{
    /// <summary>Egress isolation covers the pod's own node.</summary>
    [JsonStringEnumMemberName("ownNode")]
    OwnNode,

    /// <summary>Egress rules see the endpoint, whichever address was dialled.</summary>
    [JsonStringEnumMemberName("realServer")]
    RealServer,

    /// <summary>Ingress rules see the client instead of the node that forwards it.</summary>
    [JsonStringEnumMemberName("realClient")]
    RealClient,

    /// <summary>Egress rules apply to a ClusterIP that the bridge does not translate.</summary>
    [JsonStringEnumMemberName("clusterIp")]
    ClusterIp,

    /// <summary>A domain name allows nothing in the cluster.</summary>
    [JsonStringEnumMemberName("domainName")]
    DomainName,

    /// <summary>A policy in audit mode allows nothing.</summary>
    [JsonStringEnumMemberName("auditMode")]
    AuditMode,
}

/// <summary>Null fields are left out, because the input of a large cluster has hundreds of thousands of records.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(UpgradeInput))]
[JsonSerializable(typeof(UpgradeResult))]
public sealed partial class UpgradeJson : JsonSerializerContext;
