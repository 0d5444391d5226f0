namespace Fabric.TestRunner;

/// <summary>What <c>make test FEATURE=</c> runs: a feature's classes of the full tier, on both datapaths, without those that need images or packages.</summary>
internal static class Features
{
    public static readonly TimeSpan Budget = TimeSpan.FromMinutes(5);

    /// <summary>The values of the trait Feature in all projects.</summary>
    public static IReadOnlyList<string> Names(Checkout checkout) =>
        [.. checkout.TestProjects.SelectMany(checkout.ClassesOf).SelectMany(found => found.Features).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>One part for each project and datapath. A guest has one processor, so each end-to-end class gets its own.</summary>
    public static IReadOnlyList<Part> Of(Checkout checkout, string feature) =>
    [
        .. from job in Shards.Of(checkout).Where(shard => !shard.IsSelection).SelectMany(shard => shard.Jobs).OfType<TestJob>()
           where job is { Kernel: not Kernel.Debian, Release: null } && !job.Needs.HasFlag(Needs.Images)
           from selected in checkout.ClassesOf(job.Project)
           where job.Classes.Contains(selected) && selected.Features.Contains(feature)
           let name = job.Kernel == Kernel.Host ? job.ProjectName
               : job.Project == Jobs.EndToEnd ? $"{Path.GetFileName(selected.Key)}Tests-kernel" : $"{job.ProjectName}-kernel"
           group (selected.Key, job.Needs) by (name, job with { Classes = ClassSelection.All, Needs = Needs.None }) into classes
           let needs = classes.Aggregate(Needs.None, (all, one) => all | one.Needs) & (Needs.Programs | Needs.Ui)
           let job = classes.Key.Item2 with { Classes = ClassSelection.Of([.. classes.Select(one => one.Key)]), Needs = needs }
           orderby job.Kernel descending, job.Needs descending
           select new Part(classes.Key.name, TimeSpan.FromMinutes(4), job),
    ];
}
