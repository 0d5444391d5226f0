using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The errors of one object, limited to <see cref="MaxProblems"/> to keep them readable.</summary>
internal sealed class ProblemList
{
    public const int MaxProblems = 50;

    private readonly List<PolicyProblem> _problems = [];
    private int _omitted;

    public int Count => _problems.Count + _omitted;

    public void Add(PolicyProblem problem)
    {
        if (_problems.Count < MaxProblems)
            _problems.Add(problem);
        else
            _omitted++;
    }

    public ImmutableArray<PolicyProblem> ToImmutable() => _omitted == 0 ? [.. _problems]
        : [.. _problems, new PolicyProblem("spec", $"wrong in {_omitted} more places", "fix the listed errors to see the rest")];
}
