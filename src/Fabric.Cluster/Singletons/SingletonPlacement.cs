using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The Akka cluster's candidates for leader. They are only a preference; the singleton lease decides.</summary>
/// <remarks>
/// The Akka cluster may be wrong, partitioned or absent, so two agents or none may consider themselves preferred. Therefore any other agent also takes the
/// lease once it has been free for a lease duration. Thread-safe.
/// </remarks>
public sealed class SingletonPlacement
{
    private readonly Lock _gate = new();
    private ImmutableArray<string> _candidates = [];
    private volatile bool _isClient;

    /// <summary>Raised when the candidates or <see cref="IsClient"/> change.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether this agent is not an Akka cluster member, but the client of a responsive one. It then leaves leader election to the members.</summary>
    internal bool IsClient => _isClient;

    private ImmutableArray<string> Candidates
    {
        get
        {
            lock (_gate)
                return _candidates;
        }
    }

    /// <param name="candidates">Node names in order of preference. If empty, this agent takes the lease whenever it is free.</param>
    /// <param name="isClient">See <see cref="IsClient"/>.</param>
    public void SetCandidates(ImmutableArray<string> candidates, bool isClient = false)
    {
        lock (_gate)
        {
            if (candidates.SequenceEqual(_candidates) && isClient == _isClient)
                return;
            (_candidates, _isClient) = (candidates, isClient);
        }
        Changed.Raise();
    }

    /// <returns>Null if there are no candidates.</returns>
    internal bool? IsPreferred(NodeName node) => Candidates is { IsEmpty: false } names ? names[0] == node.Value : null;

    /// <returns>Null if there are no candidates.</returns>
    internal bool? IsCandidate(NodeName node) => Candidates is { IsEmpty: false } names ? names.Contains(node.Value) : null;

    /// <summary>Completes when the node stops being a candidate. A leader stays while it is any candidate, so that leadership rarely moves.</summary>
    /// <param name="wasCandidate">Whether it was a candidate at the start of the term. If false, only a new exclusion completes the task.</param>
    internal async Task WhenExcludedAsync(NodeName node, bool? wasCandidate, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = Changed.Count;
            var isCandidate = IsCandidate(node);
            if (isCandidate is false && wasCandidate is not false)
                return;
            wasCandidate = isCandidate;
            await Changed.WaitAsync(seen, cancellationToken);
        }
    }
}
