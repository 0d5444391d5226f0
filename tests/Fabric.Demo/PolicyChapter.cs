using System.Text;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.Demo;

/// <summary>A policy is tested, applied, found to be the reason of a drop, and corrected.</summary>
internal sealed class PolicyChapter(Report report, LabApi api, CancellationToken cancellationToken)
{
    private const string Namespace = "shop";

    private const string DefaultDeny = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: default-deny, namespace: shop}
        spec: {podSelector: {}, policyTypes: [Ingress]}
        """;

    private const string Allowance = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: db, namespace: shop}
        spec:
          podSelector: {matchLabels: {app: db}}
          ingress:
          - from: [{podSelector: {matchLabels: {app: web}}}]
        """;

    private static readonly TimeSpan FeltWithin = TimeSpan.FromSeconds(30);

    /// <param name="nodes">The first one is asked.</param>
    /// <returns>The pod shop/web, which is on that node.</returns>
    public async Task<LabSandbox> RunAsync(IReadOnlyList<KubernetesNode> nodes)
    {
        var asked = nodes[0];
        api.Apply($"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {Namespace}}}\n");
        var (web, cron, db) = await report.DoAsync("running the pods shop/web, shop/cron and shop/db, each on another node", async () =>
            (await RunPodAsync(asked, "web"), await RunPodAsync(nodes[1], "cron"), await RunPodAsync(nodes[2], "db")));
        report.Expect(Pings(web, db) && Pings(cron, db), "web and cron reach db");

        var path = Path.Combine(asked.Folder, "policy.yaml");
        await File.WriteAllTextAsync(path, $"{DefaultDeny}\n---\n{Allowance}\n", cancellationToken);
        report.Line("\n   Only web is to reach db, and all other ingress in shop is to be denied. Which connections would that cut?");
        report.Command("cat policy.yaml", await File.ReadAllTextAsync(path, cancellationToken));
        var tested = Ask(asked, "fabric what-if -f policy.yaml", "what-if", "-f", path);
        report.Expect(tested.Contains("✗ shop/cron → shop/db", StringComparison.Ordinal) && !tested.Contains("✗ shop/web ", StringComparison.Ordinal),
            "cron would lose the database, and web would not; nothing has changed yet");

        api.Apply(DefaultDeny);
        report.Expect(await BecomesAsync(() => !Pings(web, db) && !Pings(cron, db)), "default-deny is applied: no pod reaches db");
        var denied = DateTimeOffset.UtcNow;
        api.Apply(Allowance);
        report.Expect(await BecomesAsync(() => Pings(web, db)) && !Pings(cron, db), "the policy db is applied too: web reaches it again, and cron does not");

        var explained = Ask(nodes[2], "fabric explain drop shop/cron shop/db", "explain", "drop", "shop/cron", "shop/db");
        report.Expect(explained.Contains("app=web", StringComparison.Ordinal), "the answer names the policy and the label that cron lacks");
        var observed = Ask(asked, "fabric observe -n shop --since 5m --verdict denied", "observe", "-n", Namespace, "--since", "5m", "--verdict", "denied");
        report.Expect(observed.Contains("shop/cron", StringComparison.Ordinal), "the flow records have the denied attempts, with the policies of that time");
        var now = Ask(nodes[2], "fabric policies shop/db", "policies", "shop/db");
        report.Expect(now.Contains("NetworkPolicy shop/db", StringComparison.Ordinal), "each rule has counted what it let through");
        var then = Ask(nodes[2], $"fabric policies shop/db --at {denied.ToLocalTime():HH:mm:ss}", "policies", "shop/db", "--at", $"{denied:yyyy-MM-dd'T'HH:mm:ss.fff'Z'}");
        report.Expect(then.Contains("default-deny", StringComparison.Ordinal) && !then.Contains("app=web", StringComparison.Ordinal),
            "before that, there was only default-deny");
        await new IncidentChapter(report, api, cancellationToken).RunAsync(asked, web, db, Allowance);
        return web;
    }

    /// <summary>As scheduler and kubelet do it: the object, the sandbox, the address in the object's status.</summary>
    private async Task<LabSandbox> RunPodAsync(KubernetesNode node, string name)
    {
        api.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: {{Namespace}}, labels: {app: {{name}} } }
            spec: {nodeName: {{node.Name}}, containers: [{name: main, image: none}]}
            """);
        var made = await api.Admin.GetAsync(PodObject.Resource, Namespace, name, cancellationToken);
        var sandbox = await node.Runtime.RunPodAsync(Namespace, name, made.Metadata.Uid!);
        await api.Admin.PatchAsync(PodObject.Resource, Namespace, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$"""{ "status": { "phase": "Running", "podIPs": [{ "ip": "{{sandbox.Addresses[0]}}" }] } }""")), "status", cancellationToken);
        return sandbox;
    }

    private string Ask(KubernetesNode node, string command, params string[] arguments)
    {
        var answer = node.Ask(arguments);
        report.Command(command, answer);
        report.Line();
        return answer;
    }

    private Task<bool> BecomesAsync(Func<bool> condition) => Wait.HoldsAsync(condition, FeltWithin, cancellationToken);

    private static bool Pings(LabSandbox from, LabSandbox to) => from.Network!.Pings(to.Addresses[0]);
}
