using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf;

/// <summary><c>/v1/policies/test</c>: the connections that policies would cut or newly allow if they were applied.</summary>
/// <param name="Nodes">The nodes whose connections were evaluated.</param>
/// <param name="FailedAgents">The nodes whose connections are partly or completely missing.</param>
/// <param name="Connections">How many connections of the policies' pods were evaluated.</param>
/// <param name="Omitted">How many older connections were skipped because there are too many.</param>
/// <param name="Since">The time since which all nodes have recorded connections; null if a node has not seen any yet.</param>
/// <param name="Cut">The connections that are allowed now and would not be, the newest first.</param>
/// <param name="Allowed">The recorded connections that are not allowed now but would be.</param>
/// <param name="Opened">The pods that NetworkPolicies isolate now, and would not any more.</param>
public sealed record PolicyTestResult(
    DateTimeOffset At,
    NodeName Node,
    ImmutableArray<TestedPolicy> Policies,
    ImmutableArray<NodeName> Nodes,
    [property: JsonPropertyName("silent")] ImmutableArray<FailedAgent> FailedAgents,
    int Connections,
    [property: JsonPropertyName("leftOut")] int Omitted,
    DateTimeOffset? Since,
    ImmutableArray<TestedConnection> Cut,
    ImmutableArray<TestedConnection> Allowed,
    ImmutableArray<UnisolatedPod> Opened)
{
    /// <summary>The connections whose verdict depends on something that was not recorded, such as a domain name; null if there are none.</summary>
    public ImmutableArray<TestedConnection>? Undecided { get; init; }

    /// <summary>The nodes that left the cluster in the last day, and whose connections are missing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<NodeName>? Departed { get; init; }

    /// <summary>The nodes whose records have gaps that could hide a cut connection.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<FailedAgent>? Incomplete { get; init; }

    /// <summary>Whether all connections of the last day were evaluated.</summary>
    [JsonIgnore]
    public bool IsComplete => FailedAgents.IsEmpty && Omitted == 0 && Departed is null && Incomplete is null;
}

/// <param name="Deleted">Whether the test was for the deletion of this policy.</param>
/// <param name="Pods">How many pods it selects, or has selected.</param>
public sealed record TestedPolicy(PolicyRef Policy, bool Deleted, int Pods);

/// <summary>A node whose agent returned no data or incomplete data.</summary>
public sealed record FailedAgent(NodeName Node, string Error);

/// <summary>All connections between the same two ends to the same port.</summary>
/// <param name="Source">The pod, NAMESPACE/NAME, or the address where no pod has it.</param>
/// <param name="Target">The same, or the domain name that the source had resolved.</param>
/// <param name="Network">The virtual network; null: the default one.</param>
/// <param name="Service">The protocol and the port: <c>tcp/5432</c>.</param>
/// <param name="Open">Whether such a connection is open now.</param>
/// <param name="Reason">The reason for the verdict: <c>no rule of NetworkPolicy default/db allows it</c>.</param>
/// <param name="Policies">The policies that would decide, or decide now.</param>
/// <param name="Rule">The deciding rule, as <c>ingress[0]</c>; null if no rule matches.</param>
/// <param name="Remedy">What to change so that the connection stays allowed; null if it would be allowed.</param>
public sealed record TestedConnection(
    string Source,
    IpAddress SourceAddress,
    string Target,
    IpAddress TargetAddress,
    NetworkName? Network,
    string Service,
    DateTimeOffset First,
    DateTimeOffset Last,
    bool Open,
    string Reason,
    ImmutableArray<PolicyRef> Policies,
    string? Rule,
    string? Remedy);

/// <param name="Pod"><c>namespace/name</c>, and <c>@network</c> on a virtual network.</param>
public sealed record UnisolatedPod(string Pod, PolicyDirection Direction);
