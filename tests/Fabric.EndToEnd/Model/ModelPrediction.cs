using System.Text.Json.Nodes;

namespace Fabric.EndToEnd.Model;

/// <summary>How many working connections <c>what-if</c> has judged, and what it has found.</summary>
internal readonly record struct PredictionCount(int Connections, int Breaks, int Undecided)
{
    public static PredictionCount operator +(PredictionCount left, PredictionCount right) =>
        new(left.Connections + right.Connections, left.Breaks + right.Breaks, left.Undecided + right.Undecided);
}

/// <summary>Compares the answer of <c>what-if</c> for an operation with the model.</summary>
/// <remarks>
/// The records are older than the model: they have connections of earlier pods, by names whose answers have expired. So a break is missed if no name
/// that the client has resolved would help, and is a false alarm if it follows from none of the names that the client has ever resolved.
/// </remarks>
/// <param name="hasEverResolved">Whether a pod has resolved a name.</param>
internal sealed class ModelPrediction(ClusterModel before, Operation operation, ToolRun run, Func<string, string, bool> hasEverResolved)
{
    private const string Break = "break", Undecided = "undecided", Source = "source", Opened = "opened", WebPod = $"default/{ClusterModel.Web}";

    /// <summary>A new pod is expected to resolve the names of its predecessor.</summary>
    private readonly ClusterModel _after = before.After(operation switch
    {
        ReplacePod pod when before.Pods.ContainsKey(pod.Name) => new Relabel(pod.Name, pod.App),
        Visit => new DeleteOldSandboxes(),
        _ => operation,
    });

    private Finding[] Findings => field ??= [.. run.Json["findings"]!.AsArray().Select(Finding.Parse)];

    /// <param name="open">The routes that have a long connection.</param>
    public IEnumerable<string?> FindDifferences(IReadOnlyCollection<Route> open)
    {
        // A restart leaves a gap in the records.
        string[] missing = run.Stdout.Length == 0 ? [run.Stderr] : [.. run.Json["missing"]!.AsArray().Select(node => $"{node!["reason"]}")];
        if (missing.Any(reason => !reason.StartsWith("it recorded no new connections", StringComparison.Ordinal)))
            return missing;
        var isUncertain = missing.Length > 0 || Findings.Any(finding => finding.Effect == Undecided);
        var exitCode = Findings.Any(finding => finding.Effect == Break) ? 4 : isUncertain ? 3 : 0;
        return
        [
            .. before.Routes.Select(route => FindMissed(route, open.Contains(route))),
            .. Findings.Where(finding => !IsTrue(finding)).Select(finding => $"false alarm: {finding}"),
            run.ExitCode == exitCode ? null : $"the exit code is {run.ExitCode}, not {exitCode}",
        ];
    }

    /// <returns>Null unless the route is predicted to break.</returns>
    public string? CauseOf(Route route) => Findings.FirstOrDefault(finding => finding.Effect == Break && finding.IsAbout(route))?.Cause;

    public PredictionCount Count()
    {
        var working = before.Routes.Where(route => before.Allows(route, isNew: false)).ToArray();
        // An operation that changes no object would flatter the share of undecided connections.
        return run.Json["changes"]!.AsArray().Count == 0 ? default : new PredictionCount(working.Length,
            working.Count(route => Has(Break, route)), working.Count(route => Has(Undecided, route) && !Has(Break, route)));
    }

    private bool Has(string effect, Route route) => Findings.Any(finding => finding.Effect == effect && finding.IsAbout(route));

    private string? FindMissed(Route route, bool isOpen)
    {
        var (wasUsed, stillWorks) = (before.Allows(route, isNew: !isOpen), _after.Allows(route, isNew: false));
        var isWarned = Has(Break, route) || Has(Undecided, route);
        if (wasUsed && !stillWorks && !isWarned)
            return $"the break of {route} is missed";
        if (wasUsed && before.UsesEgressIp(route) != _after.UsesEgressIp(route) && !Has(Source, route) && !isWarned)
            return $"the new source of {route} is missed";
        var isOpened = route.Host is not (Host.LoadBalancer or Host.ClusterIp) && before.ServiceFault == _after.ServiceFault
            && NameSets(route, _ => true).Any(names => names.Length <= 1 && Opens(route, names));
        return isOpened && !Findings.Any(finding => finding.Effect == Opened && finding.Covers(route)) ? $"the opening of {route} is missed" : null;
    }

    private bool Opens(Route route, string[] names) => !before.PoliciesAllow(route, names) && _after.PoliciesAllow(route, names);

    private bool IsTrue(Finding finding)
    {
        // While one kube-proxy lags behind, its pods reach the LoadBalancer IP on the other node, masqueraded. Only the Service decides about those.
        if (finding.From.StartsWith("node ", StringComparison.Ordinal) && finding.To == $"Service {WebPod}")
            return before.ServiceFault != _after.ServiceFault && (finding.Effect != Break || before.ServiceFault == ServiceFault.None);
        // The resolver is an external server too, which all policies allow.
        var routes = before.Routes.Where(route => finding.IsAbout(route)
            || finding is { Effect: Source, Port: "udp/53" } && finding.From == $"default/{route.Pod}");
        return finding.Effect switch
        {
            Break => routes.Any(route => NameSets(route, name => hasEverResolved(route.Pod, name))
                .Any(names => before.Allows(route, names) && !_after.Allows(route, names))),
            Undecided => routes.Any(),
            Source => routes.Any(route => before.UsesEgressIp(route) != _after.UsesEgressIp(route)),
            Opened => IsTrueOpening(finding),
            _ => false,
        };
    }

    /// <summary>The model has no routes from outside, between clients, or to most names that a wildcard or a rule without ports allows.</summary>
    private bool IsTrueOpening(Finding finding)
    {
        if (finding.To == $"Service {WebPod}")
            return before.ServiceFault != _after.ServiceFault || !before.Pods.ContainsKey(ClusterModel.Web);
        var routes = before.Routes.Where(route => route.Host is not (Host.LoadBalancer or Host.ClusterIp) && finding.Covers(route)).ToArray();
        if (routes.Length == 0 || finding.To == "any pod" || finding.To.EndsWith(".test", StringComparison.Ordinal))
        {
            var isNewPeer = finding.To == $"default/{(operation as ReplacePod)?.Name ?? (operation as Relabel)?.Name}";
            return isNewPeer || RulesOf(_after, finding.From).Except(RulesOf(before, finding.From)).Any()
                || IsIsolated(before, finding.From) != IsIsolated(_after, finding.From);
        }
        return routes.Any(route => Opens(route, []));

        static IEnumerable<ModelPolicy> PoliciesOf(ClusterModel model, string workload) =>
            model.Policies.Values.Where(policy => policy.App == model.Pods.GetValueOrDefault(workload.Split('/')[^1])?.App
                && policy.Mode != PolicyMode.Audited);

        static IEnumerable<(ModelRule, bool)> RulesOf(ClusterModel model, string workload) =>
            PoliciesOf(model, workload).SelectMany(policy => policy.Rules, (policy, rule) => (rule, policy.Mode == PolicyMode.Admin));

        static bool IsIsolated(ClusterModel model, string workload) => PoliciesOf(model, workload).Any(policy => policy.Mode == PolicyMode.Enforced);
    }

    /// <summary>All subsets of the route's names that are accepted.</summary>
    private static IEnumerable<string[]> NameSets(Route route, Func<string, bool> accepts) => ClusterModel.NamesOf(route).Where(accepts)
        .Aggregate((IEnumerable<string[]>)[[]], (sets, name) => sets.Concat(sets.Select(set => (string[])[.. set, name])));

    private sealed record Finding(string Effect, string From, string To, string Port, string? Cause, string Reason)
    {
        public static Finding Parse(JsonNode? json) =>
            new($"{json!["effect"]}", $"{json["from"]}", $"{json["to"]}", $"{json["port"]}", json["cause"]?.ToString(), $"{json["reason"]}");

        /// <summary>Whether it names a recorded route. It does not tell IP families apart, or a Service's addresses.</summary>
        public bool IsAbout(Route route) => From == $"default/{route.Pod}" && Port == PortOf(route) && route.Host switch
        {
            Host.Endpoint => To == WebPod,
            Host.LoadBalancer or Host.ClusterIp => To == $"Service {WebPod}",
            _ => To == $"{ModelLab.AddressOf(route.Host, route.IsV6)}" || NamesAndAliasesOf(route).Contains(To),
        };

        /// <summary>Whether it describes a set of peers that includes a route's target.</summary>
        public bool Covers(Route route) => From == $"default/{route.Pod}" && (NamesAndAliasesOf(route).Any(new NameRule(To).Matches)
            || (route.IsExternal ? To == "any address" || To.Contains($"{ModelLab.AddressOf(route.Host, route.IsV6)}/", StringComparison.Ordinal)
                : To is WebPod or "any pod"));

        private static string PortOf(Route route) => $"{(route.IsUdp ? "udp" : "tcp")}/{(route.Host == Host.Endpoint ? ModelLab.TargetPort : ModelLab.Port)}";

        private static IEnumerable<string> NamesAndAliasesOf(Route route) =>
            ClusterModel.NamesOf(route).SelectMany(name => new[] { name, ClusterModel.Zone[name].Alias }).OfType<string>();
    }
}
