using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Reports the effect that policies would have if they were applied. Can be called on any thread.</summary>
public interface IPolicyDryRun
{
    /// <param name="changed">New policies, or new versions of existing policies with the same names.</param>
    /// <param name="deleted">Names of policies that would be deleted (<see cref="PolicyRef.MatchesName"/>).</param>
    /// <param name="ns">The namespace for names that have none.</param>
    /// <param name="team">The namespace of a team (a namespace-scoped user); null if the result may show the whole cluster.</param>
    /// <exception cref="PolicyDryRunException">There is no such policy, or the cluster's policies can't be read.</exception>
    Task<PolicyTestResult> TestAsync(
        ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, DryRunTeam? team, CancellationToken cancellationToken);
}

/// <summary>Thrown when policies can't be tested.</summary>
public sealed class PolicyDryRunException : Exception
{
    /// <summary>The cluster can't be read. A retry may succeed.</summary>
    public PolicyDryRunException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }

    /// <summary>The input is invalid.</summary>
    public PolicyDryRunException(string message, string parameter, string value)
        : base(message) => (Parameter, Value) = (parameter, value);

    public string? Parameter { get; }

    public string? Value { get; }
}
