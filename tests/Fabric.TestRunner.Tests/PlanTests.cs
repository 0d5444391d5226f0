using Fabric.Lab;

namespace Fabric.TestRunner.Tests;

/// <summary>The tiers and features, held against this checkout.</summary>
public sealed class PlanTests
{
    private static readonly Checkout s_checkout = Checkout.Read(LabCheckout.Root);

    private static readonly IReadOnlyList<Part> s_shards = Shards.Of(s_checkout);

    private static readonly IReadOnlyList<Part> s_quickTier = QuickTier.Of(s_checkout, [], needsGuest: true);

    private static IEnumerable<(string Project, TestClass Class)> AllClasses =>
        s_checkout.TestProjects.SelectMany(s_checkout.ClassesOf, (project, found) => (project, found));

    [Fact]
    public void Every_class_is_in_a_shard_and_in_at_most_one_for_each_kernel_and_release() => Assert.All(AllClasses, found =>
    {
        var systems = JobsWith(s_shards.Where(shard => !shard.IsSelection), found.Project, found.Class).Select(job => (job.Kernel, job.Release)).ToList();
        Assert.Contains(systems, system => system.Release is null);
        Assert.Distinct(systems);
    });

    /// <summary>Otherwise a change to such a class could leave the result of the shard that runs it valid.</summary>
    [Fact]
    public void Every_file_with_tests_has_a_class_that_the_runner_finds()
    {
        var found = AllClasses.SelectMany(each => each.Class.Files).ToHashSet();
        Assert.All(s_checkout.TestProjects.Append("tests/Features").SelectMany(s_checkout.FilesIn)
                .Where(file => file.EndsWith(".cs", StringComparison.Ordinal) && !found.Contains(file)),
            file => Assert.True(s_checkout.TextOf(file) is var text && (text.Contains("public abstract ", StringComparison.Ordinal)
                || !System.Text.RegularExpressions.Regex.IsMatch(text, @"\n    \[(Skippable)?(Fact|Theory)")), $"{file}: end the public class's name with Tests"));
    }

    [Fact]
    public void A_class_that_the_quick_tier_leaves_out_says_so_by_its_trait() => Assert.All(
        AllClasses.Where(found => found.Project != Jobs.KernelTests && !JobsWith(s_quickTier, found.Project, found.Class).Any()),
        found => Assert.True(found.Class.IsSlow, found.Class.FullName));

    [Fact]
    public void Every_pattern_matches_a_class()
    {
        foreach (var job in s_shards.SelectMany(shard => shard.Jobs).OfType<TestJob>())
        {
            Assert.All(job.Classes.Included ?? [],
                pattern => Assert.Contains(s_checkout.ClassesOf(job.Project), found => ClassSelection.Matches(pattern, found)));
        }
    }

    [Fact]
    public void Every_class_in_the_folder_of_a_feature_has_the_trait_Feature() => Assert.All(
        AllClasses.Select(found => found.Class).Where(found => found.Files[0].StartsWith("tests/Features/", StringComparison.Ordinal)),
        found => Assert.True(found.Features.Any(), $"{found.FullName}: add the trait Feature on the line above the class"));

    [Fact]
    public void Every_feature_has_a_test_in_the_shard_native() => Assert.Empty(Features.Names(s_checkout).Except(
        from job in ReleaseGate.Native.Jobs
        from found in s_checkout.ClassesOf(job.Project)
        where found.Files.Any(file => s_checkout.TextOf(file).Contains("""[Trait("Shard", "native")]""", StringComparison.Ordinal))
        from feature in found.Features
        select feature));

    /// <summary>A filter sees the traits of a class and its method together, so the gate would run such a test.</summary>
    [Fact]
    public void A_class_of_the_gate_has_no_test_that_is_meant_for_the_night() => Assert.All(
        AllClasses.Select(found => found.Class).Where(found => found.Traits["Tier"].Contains("release")).SelectMany(found => found.Files),
        file => Assert.False(s_checkout.TextOf(file).Contains("""    [Trait("Tier", "all")]""", StringComparison.Ordinal), $"{file}: mark each test instead"));

    [Fact]
    public void The_gate_has_every_test_project_an_upgrade_and_kubelets_on_the_kernel_datapath()
    {
        var jobs = s_shards.Where(shard => shard.IsInGate).SelectMany(shard => shard.Jobs).ToList();

        Assert.Empty(s_checkout.TestProjects.Except(jobs.Select(job => job.Project)));
        Assert.Contains(jobs, job => job.Needs.HasFlag(Needs.ReleasedAgent));
        Assert.Contains(jobs, job => job.Kernel == Kernel.Uml && job.Needs.HasFlag(Needs.Images));
    }

    [Fact]
    public void The_gate_needs_no_other_architecture_Debian_release_or_benchmark() => Assert.All(
        s_shards.Where(shard => shard.IsInGate).SelectMany(shard => shard.Jobs), job =>
        {
            Assert.Equal(Needs.None, job.Needs & Needs.Arm64);
            Assert.Null(Assert.IsType<TestJob>(job).Release);
        });

    [Fact]
    public void Only_the_teams_tests_run_kube_apiserver_in_a_guest() => Assert.Equal(
        ["kernel-teams"], s_shards.Where(shard => shard.Jobs.Any(job => job.KubernetesOption == "--api-server-inside")).Select(shard => shard.Name));

    [Fact]
    public void No_shard_has_a_budget_of_more_than_20_minutes() => Assert.All(s_shards, shard => Assert.InRange(shard.Budget.TotalMinutes, 1, 20));

    [Fact]
    public void The_quick_tier_needs_no_guest_images_or_browser() => Assert.All(s_quickTier.SelectMany(part => part.Jobs), job =>
    {
        Assert.Equal(Kernel.Host, job.Kernel);
        Assert.Equal(Needs.None, job.Needs & (Needs.Images | Needs.Browser));
    });

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "debian-kernel")]
    [InlineData(true, "Fabric.Kernel")]
    public void The_quick_tier_tests_the_kernel_datapath_without_a_guest_or_on_request(bool needsGuest, string? name) => Assert.Contains(
        new Request(IsFull: false, null, name is null ? [] : [name]) { NeedsGuest = needsGuest }.Select(s_checkout, s_shards), part => part.Name == "debian-kernel");

    [Fact]
    public void A_feature_has_its_unit_simulation_and_end_to_end_tests_on_both_datapaths() => Assert.Equal(
        ["BgpTests-kernel", "Fabric.Cli.Tests", "Fabric.EndToEnd", "Fabric.Node.Tests", "Fabric.Simulation"],
        new Request(IsFull: false, "bgp", []).Select(s_checkout, s_shards).Select(part => part.Name).Order(StringComparer.Ordinal));

    [Fact]
    public void Every_selection_with_the_teams_tests_builds_the_web_UI() => Assert.All(
        [ReleaseGate.Native, s_shards.Single(shard => shard.Name == "teams"), Features.Of(s_checkout, "archive").Single(part => part.Name == "Fabric.EndToEnd")],
        part => Assert.True(part.Needs.HasFlag(Needs.Ui), part.Name));

    [Fact]
    public void A_shard_that_is_named_stays_whole_and_a_project_is_cut_out_of_its_shard()
    {
        Assert.Contains(Assert.Single(new Request(IsFull: true, null, ["unit"]).Select(s_checkout, s_shards)), s_shards);

        var part = Assert.Single(new Request(IsFull: true, null, ["Fabric.Features.Tests"]).Select(s_checkout, s_shards));
        Assert.Equal("tests/Fabric.Features.Tests", Assert.Single(part.Jobs).Project);
        Assert.DoesNotContain(part, s_shards);
    }

    [Fact]
    public void A_project_with_only_slow_tests_runs_in_the_quick_tier_if_it_is_named()
    {
        Assert.DoesNotContain(s_quickTier, part => part.Name == "Fabric.Browser");

        var part = Assert.Single(new Request(IsFull: false, null, ["Fabric.Browser"]).Select(s_checkout, s_shards));
        Assert.Equal(Jobs.OnHost("tests/Fabric.Browser"), Assert.Single(part.Jobs));
    }

    [Fact]
    public void A_filtered_shard_is_no_shard() => Assert.Empty(new Request(IsFull: true, null, [], "Name~x").Select(s_checkout, s_shards).Intersect(s_shards));

    [Theory]
    [InlineData(true, null, "kernel", "no shard or project 'kernel', but kernel-cluster, kernel-main-paths")]
    [InlineData(false, "BGP", null, "no feature 'BGP', but archive, bgp")]
    [InlineData(true, "bgp", null, "with make test,")]
    public void An_unknown_name_is_refused_with_the_known_ones(bool isFull, string? feature, string? name, string message) => Assert.Contains(message,
        Assert.Throws<ArgumentException>(() => new Request(isFull, feature, name is null ? [] : [name]).Select(s_checkout, s_shards)).Message,
        StringComparison.Ordinal);

    private static IEnumerable<TestJob> JobsWith(IEnumerable<Part> parts, string project, TestClass found) =>
        parts.SelectMany(part => part.Jobs).OfType<TestJob>().Where(job => job.Project == project && job.Classes.Contains(found));
}
