using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Whom the cluster of agents finds fit to run the singletons. It proposes; their lease decides.</summary>
/// <remarks>
/// That cluster may be wrong, cut in two or not there at all: two agents may each find themselves the first choice, or none. So an agent that is not
/// proposed takes the lease too, after nobody has had it for as long as a lease lasts. Any thread may use it.
/// </remarks>
public sealed class SingletonPlacement
{
    private readonly Lock _gate = new();
    private ImmutableArray<string> _candidates = [];
    private volatile bool _isClient;

    /// <summary>Raised when others are proposed.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether this agent is a client of a member that responds. The members then see to it that there is a leader.</summary>
    internal bool IsClient => _isClient;

    private ImmutableArray<string> Candidates
    {
        get
        {
            lock (_gate)
                return _candidates;
        }
    }

    /// <param name="candidates">Names of nodes, the first choice first; empty: this agent knows of nobody, and takes the lease whenever it is free.</param>
    /// <param name="isClient">See <see cref="IsClient"/>.</param>
    public void Propose(ImmutableArray<string> candidates, bool isClient = false)
    {
        lock (_gate)
        {
            if (candidates.SequenceEqual(_candidates) && isClient == _isClient)
                return;
            (_candidates, _isClient) = (candidates, isClient);
        }
        Changed.Raise();
    }

    /// <returns>Null: nobody is proposed.</returns>
    internal bool? IsFirst(NodeName node) => Candidates is { IsEmpty: false } some ? some[0] == node.Value : null;

    /// <returns>Null: nobody is proposed.</returns>
    internal bool? IsFit(NodeName node) => Candidates is { IsEmpty: false } some ? some.Contains(node.Value) : null;

    /// <summary>Completes when others than this node are proposed. Who runs the singletons goes on while it is fit, so that they move seldom.</summary>
    /// <param name="before">What <see cref="IsFit"/> was when the work here began: one that was not fit then works until the next choice.</param>
    internal async Task WhenTakenAwayAsync(NodeName node, bool? before, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = Changed.Count;
            var now = IsFit(node);
            if (now is false && before is not false)
                return;
            before = now;
            await Changed.WaitAsync(seen, cancellationToken);
        }
    }
}
