using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The checks that need only the cluster's objects.</summary>
internal sealed class ClusterChecks(Kubectl kubectl, KubectlReader api)
{
    /// <summary>The value of an option that should have been detected.</summary>
    public const string Undetected = "?";

    private static readonly Version s_minVersion = new(1, 25), s_admissionPolicies = new(1, 30);

    private static readonly string[] s_otherPlugins =
    [
        "antrea-agent", "aws-node", "calico-node", "canal", "cilium", "kindnet", "kube-flannel-ds", "kube-flannel", "kube-router", "ovnkube-node", "weave-net",
    ];

    private static readonly string[] s_otherPolicyGroups = [".crd.projectcalico.org", ".cilium.io", ".crd.antrea.io"];

    private static readonly TimeSpan s_agentTimeout = TimeSpan.FromSeconds(60), s_pollInterval = TimeSpan.FromSeconds(2);

    private readonly HashSet<string> _ready = [];

    public bool HasReadyAgent(string node) => _ready.Contains(node);

    /// <returns>The installation with its detected options, and the results.</returns>
    public async Task<(Installation, List<CheckResult>)> RunAsync(
        Installation installation, ImmutableArray<ClusterNode> nodes, CancellationToken cancellationToken)
    {
        var (version, detecting, others) =
            (VersionAsync(cancellationToken), new ClusterCidrDetector(api).DetectAsync(cancellationToken), OtherPluginsAsync(cancellationToken));
        var agents = AgentsAsync([.. nodes.Where(node => node.Agent is not null)], cancellationToken);
        await Task.WhenAll(version, detecting, others, agents);
        var detected = await detecting;
        List<CheckResult> results = [await version];
        foreach (var name in ClusterCidrDetector.Options)
        {
            var (given, found) = (installation.Options.GetValueOrDefault(name), detected.GetValueOrDefault(name));
            if (string.Equals(given, ClusterCidrDetector.Auto, StringComparison.OrdinalIgnoreCase))
            {
                installation = installation with { Options = installation.Options.SetItem(name, found?.Value ?? Undetected) };
                results.Add(found is null ? CheckResult.Fail(name, "it is auto, but the cluster does not publish it", ClusterCidrDetector.RemedyFor(name))
                    : CheckResult.Pass(name, $"{found.Value}, from {found.Source}"));
            }
            else if (name == "service-cidr" && given is not null && found is not null)
            {
                results.Add(Covers(given, found.Value.Split(',')) ? CheckResult.Pass(name, given)
                    : CheckResult.Fail(name, $"it is {given}, but Services have addresses of {found.Value}", $"set it to auto, or to {found.Value}"));
            }
        }
        if (installation.Options.GetValueOrDefault("pod-cidr-source") == "kubernetes"
            && installation.Options.GetValueOrDefault("cluster-cidr") is { } pods and not Undetected)
            results.AddRange(nodes.Select(node => PodCidrs(node, pods) with { Node = node.Name }));
        results.AddRange(nodes.Where(node => node.IsSilent).Select(node =>
            CheckResult.Fail("kubelet", "the kubelet has stopped reporting, so the node is not checked",
                "start the node, or delete its Node object") with { Node = node.Name }));
        return (installation, [.. results, .. await others, .. await agents]);
    }

    private async Task<CheckResult> VersionAsync(CancellationToken cancellationToken)
    {
        const string Name = "kubernetes";
        var text = (await api.ReadAsync("/version", cancellationToken)).GetProperty("gitVersion").GetString()!;
        return !Version.TryParse(text.TrimStart('v').Split('-', '+')[0], out var version) ? CheckResult.Skip(Name, $"{text} is not a version number")
            : version < s_minVersion ? CheckResult.Fail(Name, $"{text} is too old", $"upgrade to {s_minVersion} or later")
            : version < s_admissionPolicies
                ? CheckResult.Warn(Name, $"{text} can't limit each agent to its own Node and pods", $"upgrade to {s_admissionPolicies} or later")
            : CheckResult.Pass(Name, text);
    }

    private static CheckResult PodCidrs(ClusterNode node, string clusterCidr) => node.Object.Spec?.PodCIDRs switch
    {
        null or [] => CheckResult.Fail("pod-cidrs", "the Node has no spec.podCIDRs",
            "run kube-controller-manager with --allocate-node-cidrs, or set pod-cidr-source to fabric"),
        { } blocks when Covers(clusterCidr, blocks) => CheckResult.Pass("pod-cidrs", $"inside {clusterCidr}"),
        { } blocks =>
            CheckResult.Fail("pod-cidrs", $"{Words.List(blocks)} is outside cluster-cidr {clusterCidr}", ClusterCidrDetector.RemedyFor("cluster-cidr")),
    };

    private static bool Covers(string outer, IEnumerable<string> inner) => inner.All(text => Cidr.TryParse(text, null, out var cidr)
        && outer.Split(',', StringSplitOptions.TrimEntries).Any(o => Cidr.TryParse(o, null, out var wide) && wide.Contains(cidr)));

    private async Task<CheckResult[]> OtherPluginsAsync(CancellationToken cancellationToken)
    {
        const string Name = "other-plugins";
        var names = (await kubectl.ReadAsync(["get", "daemonsets,customresourcedefinitions", "-A", "-o", "name"], cancellationToken)).Split('\n')
            .Select(Path.GetFileName).ToList();
        List<CheckResult> results = [.. names.Intersect(s_otherPlugins).Select(name =>
            CheckResult.Warn(Name, $"the DaemonSet {name} belongs to another network plugin", "remove it, or follow docs/guides/migration.md"))];
        foreach (var kind in names.Where(name => name!.Contains("networkpolicies.", StringComparison.Ordinal) && s_otherPolicyGroups.Any(name.EndsWith)))
        {
            if ((await kubectl.ReadAsync(["get", kind!, "-A", "-o", "name"], cancellationToken)).Count('\n') is > 0 and var count)
                results.Add(CheckResult.Warn(Name, $"Fabric does not enforce the {count} {kind}", "rewrite them as NetworkPolicies or ClusterNetworkPolicies"));
        }
        return results.Count > 0 ? [.. results] : [CheckResult.Pass(Name, "no known DaemonSet or policy of another plugin")];
    }

    private async Task<CheckResult[]> AgentsAsync(ClusterNode[] nodes, CancellationToken cancellationToken)
    {
        const string Name = "agents";
        if (nodes.Length == 0)
            return [];
        // helm install --wait returns before the agents have reported that they are ready.
        for (var waited = TimeSpan.Zero; ; waited += s_pollInterval)
        {
            var statuses = (await api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, cancellationToken))
                .Items.ToDictionary(o => o.Metadata.Name!, o => o.Status);
            CheckResult[] results = [.. nodes.Select(node => Of(node, statuses.GetValueOrDefault(node.Name)) with { Node = node.Name })];
            if (nodes.All(node => _ready.Contains(node.Name)) || waited >= s_agentTimeout)
                return [.. results, .. _ready.Order(StringComparer.Ordinal).SelectMany(node => RoutingChecks.Of(node, statuses[node]!))];
            if (waited == TimeSpan.Zero)
                WaitingLine.Interrupt($"Waiting up to {s_agentTimeout.TotalSeconds:0} s for agents that are not ready");
            _ready.Clear();
            await Task.Delay(s_pollInterval, cancellationToken);
        }

        CheckResult Of(ClusterNode node, NodeNetworkStatus? status)
        {
            var ready = status?.Conditions.FirstOrDefault(c => c.Type == "Ready");
            if (ready?.Status != "True")
                return CheckResult.Fail(Name, $"not ready: {ready?.Message ?? "it has reported nothing yet"}",
                    $"kubectl logs -n {AgentPods.Namespace} {node.Agent}");
            _ready.Add(node.Name);
            return status!.FailingPeers is [var peer, ..]
                ? CheckResult.Warn(Name, $"{status.Peers.Failing} of its peers are failing, such as {peer.Node}: {peer.Reason}", "kubectl fabric members")
                : CheckResult.Pass(Name, $"ready, version {status.AgentVersion}");
        }
    }
}
