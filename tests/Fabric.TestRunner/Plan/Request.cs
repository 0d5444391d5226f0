namespace Fabric.TestRunner;

/// <summary>What the command line asks for.</summary>
/// <param name="Names">Projects, and in the full tier also shards; none: all.</param>
/// <param name="Filter">A further condition in the syntax of <c>dotnet test --filter</c>.</param>
internal sealed record Request(bool IsFull, string? Feature, IReadOnlyList<string> Names, string? Filter = null)
{
    /// <summary>With <see cref="IsFull"/>: whether only the release gate's shards are asked for.</summary>
    public bool IsGate { get; init; }

    /// <inheritdoc cref="Machine.NeedsGuest"/>
    public bool NeedsGuest { get; init; } = true;

    public TimeSpan Budget => IsGate ? ReleaseGate.Budget : IsFull ? Shards.Budget : Feature is null ? QuickTier.Budget : Features.Budget;

    public TimeSpan TestBudget => TimeSpan.FromMinutes(IsFull ? 10 : Feature is null ? 1 : 3);

    /// <summary>The parts to run. A shard is returned unchanged only if all of it is asked for.</summary>
    /// <exception cref="ArgumentException">A name is unknown. The message lists the known ones.</exception>
    public IReadOnlyList<Part> Select(Checkout checkout, IReadOnlyList<Part> shards)
    {
        if (Feature is not null && IsFull)
            throw new ArgumentException("a feature's tests run with make test, not with make test-release or make test-all");
        if (Feature is not null && !Features.Names(checkout).Contains(Feature))
            throw new ArgumentException($"there is no feature '{Feature}', but {string.Join(", ", Features.Names(checkout))}");
        var parts = IsFull ? shards : Feature is null ? QuickTier.Of(checkout, Names, NeedsGuest) : Features.Of(checkout, Feature);
        string[] known = [.. parts.Select(part => part.Name).Union(parts.SelectMany(part => part.Jobs).Select(job => job.ProjectName))];
        if (Names.Except(known).FirstOrDefault() is { } unknown)
            throw new ArgumentException($"{(IsGate ? "the release gate has" : "there is")} no {(IsFull ? "shard" : "part")} or project '{unknown}', but {string.Join(", ", known)}");
        return [.. parts.Select(Narrow).Where(part => part.Jobs.Count > 0)];
    }

    private Part Narrow(Part part)
    {
        var jobs = part.Jobs.Where(job => Names.Count == 0 || Names.Contains(part.Name) || Names.Contains(job.ProjectName));
        if (Filter is not null)
            jobs = jobs.OfType<TestJob>().Select(job => job.Where($"({Filter})") with { MayBeEmpty = true });
        return jobs.SequenceEqual(part.Jobs) ? part : part with { Jobs = [.. jobs] };
    }
}
