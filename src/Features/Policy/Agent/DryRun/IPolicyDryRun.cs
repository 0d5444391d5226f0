using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Says what policies would do if they were applied. Any thread.</summary>
public interface IPolicyDryRun
{
    /// <param name="changed">New policies, or new versions of those of their names.</param>
    /// <param name="deleted">Names of policies that would be deleted (<see cref="PolicyRef.IsCalled"/>).</param>
    /// <param name="ns">The namespace of such a name without one.</param>
    /// <exception cref="PolicyTrialException">There is no such policy, or the cluster's can't be read.</exception>
    Task<PolicyTestAnswer> TestAsync(ImmutableArray<PolicyDefinition> changed, ImmutableArray<string> deleted, string ns, CancellationToken cancellationToken);
}

/// <summary>Thrown when policies can't be tested.</summary>
public sealed class PolicyTrialException : Exception
{
    /// <summary>The cluster can't be read: the same may succeed later.</summary>
    public PolicyTrialException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }

    /// <summary>Something is wrong with what was given.</summary>
    public PolicyTrialException(string message, string parameter, string value)
        : base(message) => (Parameter, Value) = (parameter, value);

    public string? Parameter { get; }

    public string? Value { get; }
}
