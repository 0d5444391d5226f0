using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Direct routing, BGP and encryption, as a node's agent reports them. A node that uses none of them has no result.</summary>
internal static class RoutingChecks
{
    public static IEnumerable<CheckResult> Of(string node, NodeNetworkStatus status) => status.Conditions.Select(condition => condition switch
    {
        { Type: "DirectRouting", Status: "True" } => CheckResult.Pass("direct-routing", "all paths that should be direct are"),
        // The pods still reach each other.
        { Type: "DirectRouting" } => CheckResult.Warn("direct-routing", $"{condition.Message}", $"kubectl fabric --node {node} mesh"),
        { Type: "BGPEstablished", Status: "True" } => CheckResult.Pass("bgp", $"{condition.Message}"),
        { Type: "BGPEstablished" } => CheckResult.Fail("bgp", $"{condition.Message}", $"kubectl fabric --node {node} bgp"),
        { Type: "Encrypted", Status: "True" } => CheckResult.Pass("encryption", $"{condition.Message}"),
        { Type: "Encrypted" } => CheckResult.Fail("encryption", $"{condition.Message}", $"kubectl fabric --node {node} mesh"),
        _ => null,
    }).OfType<CheckResult>().Select(result => result with { Node = node });
}
