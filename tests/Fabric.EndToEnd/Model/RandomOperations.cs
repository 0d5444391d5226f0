namespace Fabric.EndToEnd.Model;

/// <summary>Draws operations. Each seed leaves out some kinds, so that the others meet more often.</summary>
internal sealed class RandomOperations
{
    private const string AdminPolicy = "admin";

    private static readonly string[] s_apps = ["red", "red", "red", "blue", ClusterModel.EgressApp];

    private readonly Random _random;
    private readonly string[] _names, _patterns;
    private readonly Func<ClusterModel, Operation>[] _kinds;
    private readonly bool _hasOnlyNames;

    public RandomOperations(int seed)
    {
        _random = new Random(seed);
        _names = ["a.one.test", "www.two.test", .. Some("b.one.test", "shared.two.test", "lb.own.test")];
        _patterns = [.. _names, .. Some("*.one.test", "*.two.test", "*.cdn.test")];
        _hasOnlyNames = OneIn(3);
        _kinds =
        [
            .. Enumerable.Repeat<Func<ClusterModel, Operation>>(Edit, 6),
            .. Enumerable.Repeat<Func<ClusterModel, Operation>>(model => WithPolicy(model, Reword), 2),
            .. Enumerable.Repeat<Func<ClusterModel, Operation>>(NewVisit, 6),
            .. Some<Func<ClusterModel, Operation>>(
                model => WithPolicy(model, (name, _) => new DeletePolicy(name)),
                model => WithPolicy(model, (name, policy) => new PutPolicy(name, policy, IsRecreated: true)),
                model => WithPolicy(model, (name, policy) => new PutPolicy(name, policy with { Mode = Toggle(policy.Mode) })),
                _ => new PutPolicy(AdminPolicy, new ModelPolicy(Pick(s_apps), PolicyMode.Admin, NewName())),
                model => new Relabel(Client(model), Pick(s_apps)),
                model => new Relabel(ClusterModel.Web, model.Pods[ClusterModel.Web].App == ClusterModel.Web ? "other" : ClusterModel.Web),
                model => OneIn(3) ? Replace(ClusterModel.Web, ClusterModel.Web) : Replace(Client(model), Pick(s_apps)),
                _ => new DeleteOldSandboxes(),
                model => new SetEgressIp(!model.HasEgressIp),
                _ => new RestartAgent(Node()),
                _ => new RestartSwitch(Node())),
            .. Some<Func<ClusterModel, Operation>>(_ => new SetService(Pick(Enum.GetValues<ServiceFault>()[1..]))),
        ];
    }

    /// <summary>A broken Service is soon repaired, because it hides what other operations do.</summary>
    public Operation Next(ClusterModel model) => model.ServiceFault != ServiceFault.None && OneIn(2) ? new SetService(ServiceFault.None) : Pick(_kinds)(model);

    public ReplacePod Replace(string name, string app, int? node = null) => new(name, app, node ?? Node(), Pick(Enum.GetValues<AddressSource>()));

    private static PolicyMode Toggle(PolicyMode mode) => mode switch
    {
        PolicyMode.Enforced => PolicyMode.Audited,
        PolicyMode.Audited => PolicyMode.Enforced,
        _ => mode,
    };

    /// <summary>Adds, removes or replaces one rule.</summary>
    private PutPolicy Edit(ClusterModel model)
    {
        var name = Pick(["first", "first", "second"]);
        var policy = model.Policies.GetValueOrDefault(name) ?? new ModelPolicy(name == "first" ? "red" : Pick(s_apps), PolicyMode.Enforced);
        var removes = _random.Next(4) < policy.Rules.Length;
        var rules = removes ? policy.Rules.RemoveAt(_random.Next(policy.Rules.Length)) : policy.Rules;
        return new PutPolicy(name, policy with { Rules = removes && OneIn(2) ? rules : rules.Add(NewRule()) });
    }

    /// <summary>Mostly to a name that is allowed, so that there are long connections.</summary>
    private Visit NewVisit(ClusterModel model)
    {
        var pod = Client(model);
        var rules = model.Policies.Values.Where(policy => policy.App == model.Pods[pod].App).SelectMany(policy => policy.Rules).OfType<NameRule>();
        var allowed = _names.Where(name => rules.Any(rule => Matches(rule, name))).ToArray();
        return new Visit(pod, Pick(allowed.Length == 0 || OneIn(4) ? _names : allowed), Expires: !OneIn(8));
    }

    /// <summary>Replaces each pattern by one that has a name in common with it.</summary>
    private PutPolicy Reword(string name, ModelPolicy policy)
    {
        return new PutPolicy(name, policy with { Rules = [.. policy.Rules.Select(rule => rule is NameRule named ? Pick(Overlapping(named)) : rule)] });

        NameRule[] Overlapping(NameRule rule) =>
            [.. _patterns.Select(pattern => rule with { Pattern = pattern }).Where(other => _names.Any(n => Matches(rule, n) && Matches(other, n)))];
    }

    private static bool Matches(NameRule rule, string name) => rule.Matches(name) || ClusterModel.Zone[name].Alias is { } alias && rule.Matches(alias);

    private ModelRule NewRule() => (_hasOnlyNames ? -1 : _random.Next(6)) switch
    {
        0 => new AddressRule(Pick([Host.First, Host.Second, Host.Third])),
        1 => new WebRule(),
        _ => NewName(),
    };

    private NameRule NewName() => new(Pick(_patterns), OneIn(2) ? null : OneIn(2));

    private Operation WithPolicy(ClusterModel model, Func<string, ModelPolicy, Operation> make)
    {
        if (model.Policies.IsEmpty)
            return Edit(model);
        var (name, policy) = Pick(model.Policies.ToArray());
        return make(name, policy);
    }

    private string Client(ClusterModel model) => Pick(model.Pods.Keys.Where(name => name != ClusterModel.Web).ToArray());

    private int Node() => _random.Next(2);

    private bool OneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];

    private T[] Some<T>(params T[] items) => [.. items.Where(_ => !OneIn(3))];
}
