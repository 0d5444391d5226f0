namespace Fabric.WhatIf.Agent;

/// <summary>Reports the effect that a change would have if it were applied. Can be called on any thread.</summary>
public interface IChangeEvaluator
{
    /// <param name="team">Null if the result may show the whole cluster.</param>
    /// <exception cref="WhatIfException">The change is invalid, or the cluster can't be read.</exception>
    Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, TeamView? team, CancellationToken cancellationToken);
}

/// <summary>Thrown when a change can't be evaluated.</summary>
public sealed class WhatIfException : Exception
{
    /// <summary>The cluster can't be read. A retry may succeed.</summary>
    public WhatIfException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }

    /// <summary>The input is invalid.</summary>
    public WhatIfException(string message, string parameter, string value)
        : base(message) => (Parameter, Value) = (parameter, value);

    public string? Parameter { get; }

    public string? Value { get; }
}
