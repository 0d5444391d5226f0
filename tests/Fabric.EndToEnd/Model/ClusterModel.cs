using System.Collections.Immutable;

namespace Fabric.EndToEnd.Model;

/// <summary>What the manual promises for a small cluster. It uses no code of the product.</summary>
/// <param name="HasEgressIp">Whether the EgressAddress exists. It selects the pods with the label <see cref="EgressApp"/>.</param>
internal sealed record ClusterModel(ImmutableSortedDictionary<string, ModelPod> Pods, ImmutableSortedDictionary<string, ModelPolicy> Policies, bool HasEgressIp)
{
    /// <summary>The name of the Service, of its only pod, and that pod's usual label.</summary>
    public const string Web = "web";

    public const string EgressApp = "green";

    public ServiceFault ServiceFault { get; init; }

    public static ClusterModel Empty { get; } =
        new(ImmutableSortedDictionary<string, ModelPod>.Empty, ImmutableSortedDictionary<string, ModelPolicy>.Empty, false);

    public static ImmutableSortedDictionary<string, (Host Host, string? Alias)> Zone { get; } = new Dictionary<string, (Host, string?)>
    {
        ["a.one.test"] = (Host.First, null),
        ["b.one.test"] = (Host.Second, null),
        ["shared.two.test"] = (Host.Second, null),
        ["www.two.test"] = (Host.Third, "edge.cdn.test"),
        ["lb.own.test"] = (Host.LoadBalancer, null),
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    public IEnumerable<Route> Routes =>
        from pod in Pods.Keys
        where pod != Web
        from host in Enum.GetValues<Host>()
        from isUdp in (bool[])[false, true]
        from isV6 in (bool[])[false, true]
        select new Route(pod, host, isUdp, isV6);

    /// <summary>The names that stand for a route's target. A name allows only an external server.</summary>
    public static IEnumerable<string> NamesOf(Route route) => Zone.Keys.Where(name => route.IsExternal && Zone[name].Host == route.Host);

    public bool Allows(Route route, bool isNew) => Allows(route, isNew ? Pods[route.Pod].ValidNames : Pods[route.Pod].ResolvedNames);

    /// <param name="resolved">The names that the client has resolved.</param>
    public bool Allows(Route route, IEnumerable<string> resolved) => FaultOf(route) == ServiceFault.None && PoliciesAllow(route, resolved);

    /// <summary>What <c>why</c> may name for a route that fails.</summary>
    public IEnumerable<string> CausesOf(Route route)
    {
        if (!PoliciesAllow(route, Pods[route.Pod].ValidNames))
            yield return "policy";
        if (FaultOf(route) is not ServiceFault.None and var fault)
            yield return fault == ServiceFault.Selector ? "noEndpoint" : fault == ServiceFault.Port || !route.IsUdp ? "wrongPort" : "noListener";
    }

    public bool PoliciesAllow(Route route, IEnumerable<string> resolved)
    {
        var policies = Policies.Values.Where(policy => policy.App == Pods[route.Pod].App && policy.Mode != PolicyMode.Audited).ToArray();
        var names = resolved.Intersect(NamesOf(route)).SelectMany(name => new[] { name, Zone[name].Alias }).OfType<string>().ToArray();
        return policies.All(policy => policy.Mode != PolicyMode.Enforced) || policies.Any(policy => policy.Rules.Any(rule => rule switch
        {
            NameRule named => (named.IsUdp ?? route.IsUdp) == route.IsUdp && names.Any(named.Matches),
            AddressRule address => address.Host == route.Host,
            _ => !route.IsExternal && Pods[Web].App == Web,
        }));
    }

    public bool UsesEgressIp(Route route) => HasEgressIp && route.IsExternal && Pods[route.Pod].App == EgressApp;

    public ClusterModel After(Operation operation) => operation switch
    {
        PutPolicy put => this with { Policies = Policies.SetItem(put.Name, put.Policy) },
        DeletePolicy deleted => this with { Policies = Policies.Remove(deleted.Name) },
        ReplacePod pod => With(pod.Name, new ModelPod(pod.App, pod.Node, pod.Source, [], [])),
        Relabel pod => With(pod.Name, Pods[pod.Name] with { App = pod.App }),
        Visit visit when Pods[visit.Pod] is var pod =>
            With(visit.Pod, pod with
            {
                ValidNames = visit.Expires ? pod.ValidNames : pod.ValidNames.Add(visit.Name), ResolvedNames = pod.ResolvedNames.Add(visit.Name),
            }),
        SetService service => this with { ServiceFault = service.Fault },
        SetEgressIp egress => this with { HasEgressIp = egress.Exists },
        _ => this,
    };

    private ServiceFault FaultOf(Route route) => route.Host is Host.LoadBalancer or Host.ClusterIp ? ServiceFault : ServiceFault.None;

    private ClusterModel With(string name, ModelPod pod) => this with { Pods = Pods.SetItem(name, pod) };
}

/// <summary>Three external servers, and three ways to the pod <see cref="ClusterModel.Web"/>.</summary>
internal enum Host
{
    First,
    Second,
    Third,
    LoadBalancer,
    ClusterIp,
    Endpoint,
}

internal sealed record Route(string Pod, Host Host, bool IsUdp, bool IsV6)
{
    public bool IsExternal => Host < Host.LoadBalancer;

    public override string ToString() => $"{Pod} → {Host} ({(IsUdp ? "UDP" : "TCP")}, IPv{(IsV6 ? 6 : 4)})";
}

/// <param name="ResolvedNames">Including those whose answers have expired.</param>
internal sealed record ModelPod(string App, int Node, AddressSource Source, ImmutableSortedSet<string> ValidNames, ImmutableSortedSet<string> ResolvedNames);

internal enum PolicyMode
{
    Enforced,
    Audited,

    /// <summary>A ClusterNetworkPolicy that accepts.</summary>
    Admin,
}

internal sealed record ModelPolicy(string App, PolicyMode Mode, params ImmutableArray<ModelRule> Rules)
{
    public override string ToString() => $"{Mode} for {App}: {string.Join(", ", Rules)}";
}

internal abstract record ModelRule;

/// <param name="IsUdp">Null: all ports.</param>
internal sealed record NameRule(string Pattern, bool? IsUdp = null) : ModelRule
{
    public bool Matches(string name) => Pattern[0] == '*' ? name.EndsWith(Pattern[1..], StringComparison.Ordinal) : name == Pattern;

    public override string ToString() => Pattern + IsUdp switch { null => "", true => ":443/udp", false => ":443" };
}

internal sealed record AddressRule(Host Host) : ModelRule;

/// <summary>Selects the pods with the label <see cref="ClusterModel.Web"/>.</summary>
internal sealed record WebRule : ModelRule;
