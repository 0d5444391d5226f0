using System.Globalization;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Model;

/// <summary>Policies, domain names, Services, virtual IPs and pod IP pools together, with real agents and packets, against <see cref="ClusterModel"/>.</summary>
[Trait("Tier", "all")]
public sealed class ModelTests(ModelLab lab, ITestOutputHelper output) : IClassFixture<ModelLab>
{
    private const int OperationsPerSeed = 50, DefaultSeeds = 3;

    private const double MaxUndecidedShare = 0.05;

    private static readonly ReplacePod[] s_setup =
        [new ReplacePod(ClusterModel.Web, ClusterModel.Web, 0), new ReplacePod("a", "red", 0), new ReplacePod("b", "red", 1)];

    public static TheoryData<int> Seeds =>
        Setting("TEST_SEED") is { } seed ? [seed] : [.. Enumerable.Range(Setting("TEST_FIRST_SEED") ?? 1, Setting("TEST_SEEDS") ?? DefaultSeeds)];

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public Task After_each_random_operation_the_cluster_behaves_like_the_model(int seed)
    {
        var random = new RandomOperations(seed);
        return PlayAsync($"TEST_SEED={seed}",
            s_setup.Select(pod => Fixed(random.Replace(pod.Name, pod.App, pod.Node))).Concat(Enumerable.Repeat(random.Next, OperationsPerSeed)));
    }

    [SkippableFact]
    public Task Pods_of_pools_behave_like_others_wherever_their_addresses_move() => PlayAsync(
        new ReplacePod(ClusterModel.Web, ClusterModel.Web, 0, AddressSource.Claim), new ReplacePod("a", "red", 0, AddressSource.Block),
        new ReplacePod("b", "red", 1, AddressSource.Claim), AllowWeb("a.one.test"), new Visit("a", "a.one.test"), new Visit("b", "lb.own.test"),
        AllowWeb(), new ReplacePod(ClusterModel.Web, ClusterModel.Web, 1, AddressSource.Claim), new SetEgressIp(Exists: true),
        new Relabel("a", ClusterModel.EgressApp), new Relabel("b", ClusterModel.EgressApp), new ReplacePod("b", "red", 0, AddressSource.Claim));

    [SkippableFact]
    public Task A_broken_Service_fails_for_the_predicted_cause() => PlayAsync(
        [.. Enum.GetValues<ServiceFault>()[1..].SelectMany(fault => new[] { new SetService(fault), new SetService(ServiceFault.None) })]);

    [SkippableFact]
    public Task A_connection_lasts_while_any_rule_has_its_name() => PlayAsync(
        new PutPolicy("first", new ModelPolicy("red", PolicyMode.Audited, new NameRule("www.two.test"))),
        new Visit("a", "www.two.test"), new Visit("b", "www.two.test"), Allow("www.two.test"), Allow("*.two.test"), new RestartAgent(1), Allow("*.cdn.test"),
        new RestartSwitch(0), Allow("a.one.test"));

    [SkippableFact]
    public Task A_revoked_connection_stays_cut_after_a_restart() => PlayAsync(
        Allow("a.one.test"), Allow("a.one.test", "b.one.test"), new Visit("a", "b.one.test"), Allow("a.one.test"), new RestartAgent(0),
        Allow("a.one.test", "www.two.test"), new Visit("a", "www.two.test"));

    [SkippableFact]
    public Task A_pod_that_is_deleted_by_force_does_not_disturb_its_successor() => PlayAsync(
        new SetEgressIp(Exists: true), new ReplacePod("a", ClusterModel.EgressApp, 0), new ReplacePod("a", "red", 0), AllowWeb(),
        new ReplacePod(ClusterModel.Web, ClusterModel.Web, 1), new DeleteOldSandboxes(), new ReplacePod(ClusterModel.Web, ClusterModel.Web, 0),
        new DeleteOldSandboxes());

    [SkippableFact]
    public Task A_LoadBalancer_IP_is_allowed_by_its_pods_and_not_by_its_name() => PlayAsync(
        new PutPolicy("first", new ModelPolicy("red", PolicyMode.Enforced, new NameRule("lb.own.test", IsUdp: false))),
        new Visit("a", "lb.own.test"), new Visit("b", "lb.own.test"), AllowWeb(), new Visit("a", "lb.own.test", Expires: false),
        new Visit("b", "lb.own.test", Expires: false), Allow("*.own.test"), AllowWeb(), new ReplacePod(ClusterModel.Web, ClusterModel.Web, 1));

    [SkippableFact]
    public Task Connections_go_on_while_the_cluster_store_is_rebuilt() => PlayAsync(
        AllowWeb("a.one.test"), new Relabel("b", ClusterModel.EgressApp), new Visit("a", "a.one.test"), new Visit("a", "lb.own.test"),
        new Visit("b", "lb.own.test"), new DeleteClusterStore(), new SetEgressIp(Exists: true), Allow("*.one.test"));

    private static PutPolicy Allow(params string[] names) => new("first", new ModelPolicy("red", PolicyMode.Enforced, [.. names.Select(n => new NameRule(n))]));

    private static PutPolicy AllowWeb(params string[] names) =>
        new("first", new ModelPolicy("red", PolicyMode.Enforced, [new WebRule(), .. names.Select(n => new NameRule(n))]));

    private static int? Setting(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private static Func<ClusterModel, Operation> Fixed(Operation operation) => _ => operation;

    private Task PlayAsync(params Operation[] operations) => PlayAsync("the scenario", s_setup.Concat(operations).Select(Fixed));

    private Task PlayAsync(string name, IEnumerable<Func<ClusterModel, Operation>> operations) => lab.TestAsync(async () =>
    {
        await using var cluster = new RealCluster(lab);
        using var run = new ModelRun(cluster);
        var played = new List<Operation>();
        try
        {
            foreach (var next in operations)
            {
                played.Add(next(run.Model));
                await run.StepAsync(played[^1]);
            }
        }
        catch (Exception e)
        {
            throw new EndToEndException($"{e.Message}\nat the last of these operations of {name}:\n  {string.Join("\n  ", played)}", e);
        }
        output.WriteLine($"what-if: {run.Predictions}");
        Assert.True(run.Predictions.Undecided <= run.Predictions.Connections * MaxUndecidedShare, $"too many are undecided: {run.Predictions}");
    });
}
