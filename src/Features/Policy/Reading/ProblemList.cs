using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The errors of one object, limited to <see cref="Most"/> to keep them readable.</summary>
internal sealed class ProblemList
{
    public const int Most = 50;

    private readonly List<PolicyProblem> _problems = [];
    private int _more;

    public void Add(PolicyProblem problem)
    {
        if (_problems.Count < Most)
            _problems.Add(problem);
        else
            _more++;
    }

    public ImmutableArray<PolicyProblem> ToImmutable() => _more == 0 ? [.. _problems]
        : [.. _problems, new PolicyProblem("spec", $"wrong in {_more} more places", "fix the others first")];
}
