using Fabric.CommandLine;

namespace Fabric.Policy.Agent;

/// <summary>Limits a dry run to one namespace's policies, and to what its team (its namespace-scoped users) may see of their peers.</summary>
/// <remarks>Only that namespace's policies change, so every verdict in the result concerns one of its own pods.</remarks>
/// <param name="Since">The namespace's creation time.</param>
public sealed record DryRunTeam(string Namespace, DateTimeOffset Since)
{
    /// <exception cref="PolicyDryRunException">A policy is not the team's.</exception>
    internal void EnsureInNamespace(IEnumerable<PolicyDefinition> policies)
    {
        if (policies.FirstOrDefault(policy => policy.Ref.Namespace != Namespace) is { } other)
            throw new PolicyDryRunException($"{other.Ref} is not in namespace {Namespace}: omit it, or test it with -n set to its namespace", "body", "");
    }

    /// <summary>Removes the pods and connections of an earlier namespace with the same name, and hides the agents' error messages.</summary>
    internal ClusterRecords Restrict(ClusterRecords records) => records with
    {
        Results =
        [
            .. records.Results.Select(node => node with
            {
                Since = node.Since < Since ? Since : node.Since,
                Pods = node.Pods.RemoveAll(pod => pod.Namespace == Namespace && pod.First < Since),
                Connections = node.Connections.RemoveAll(connection => connection.Last < Since),
            }),
        ],
        FailedAgents = [.. records.FailedAgents.Select(node => new FailedAgent(node.Node, TeamScope.HiddenError))],
    };
}
