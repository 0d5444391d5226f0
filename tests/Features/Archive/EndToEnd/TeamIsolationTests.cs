using System.Text.RegularExpressions;
using Fabric.EndToEnd.Incidents;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd;

/// <summary>A team has connections with another namespace, in which every string has a marker, except its name and the peer's workload.</summary>
[Collection(KubeletLab.Users)] // Like those labs, this one links the test process to its underlay, and only one can at a time.
[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class TeamIsolationTests(TeamLab lab, ITestOutputHelper output) : IClassFixture<TeamLab>
{
    /// <summary>Kubernetes could have generated it as the end of a pod's name.</summary>
    private const string Marker = "zqxjz", Peer = $"vault-7d9f8c6b54-{Marker}", Stranger = $"{Marker}-0";

    private Scene _own = null!, _other = null!;
    private string _user = "";

    [SkippableTheory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public Task A_team_learns_only_the_namespace_and_workload_of_a_peer(int near, bool isV6) => lab.TestAsync(async () =>
    {
        await using Scene own = _own = new(lab, near, isV6), other = _other = new(lab, near, isV6);
        await own.StartAsync();
        _user = lab.AddUser(own.Ns, own.Ns);
        await StartOtherAsync();
        await MustSayAsync($"why deploy/web {other.ClusterIp} -p 80", $"^. No attempt from Deployment {own.Ns}/web to {other.ClusterIp} was recorded");
        await ConnectAsync();
        await AskAboutAllowedAsync();
        await DenyAsync();
        await AskAboutDeniedAsync();
        await GuessAsync();

        // Without DNS, a client never gets as far as another namespace's Service.
        own.PutPolicy("no-dns", "neighbor", "policyTypes: [Egress]");
        await MustSayAsync($"why neighbor api.{other.Ns}.svc:80", $"^✗ .*its DNS lookup fails: NetworkPolicy {own.Ns}/no-dns", async () =>
            await LabDns.AskAsync(
                own["neighbor"].Namespace, DomainLab.ClusterDns(isV6), DnsWire.Query("api.example.test", isV6), within: DomainPod.Briefly) is null);

        // The same questions show an administrator the marker.
        foreach (var question in new[] { "observe --since 1h", "why", "why deploy/web", "policy suggest" })
            Assert.Contains(Marker, (await FabricTool.RunAsync(own.Near, [.. question.Split(' '), "-n", own.Ns])).Stdout, StringComparison.Ordinal);
        Assert.Contains($"user=\"{own.Ns}\" namespace=\"{own.Ns}\" question=[\"policy\",\"suggest\"",
            await File.ReadAllTextAsync(lab.HistoryLog), StringComparison.Ordinal);
    });

    private async Task StartOtherAsync()
    {
        _other.PutNamespace(Marker);
        await _other.AddPodAsync(Peer, Marker, _other.Far);
        await _other.AddPodAsync(Stranger, $"{Marker}2", _other.Near);
        var family = _other.IsV6 ? "IPv6" : "IPv4";
        lab.Server.Apply($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: {{Marker}}, namespace: {{_other.Ns}} }
            spec: {selector: {app: {{Marker}} }, clusterIP: '{{_other.ClusterIp}}', ipFamilies: [{{family}}],
              ports: [{name: {{Marker}}, port: 80, targetPort: {{Marker}} }]}
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: {{Marker}}-idle, namespace: {{_other.Ns}} }
            spec: {type: ExternalName, externalName: {{Marker}}.example.test}
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: {{Marker}}, namespace: {{_other.Ns}}, labels: {kubernetes.io/service-name: {{Marker}} } }
            addressType: {{family}}
            endpoints: [{addresses: ['{{_other.AddressOf(Peer)}}']}]
            ports: [{name: {{Marker}}, port: 8080}]
            ---
            apiVersion: policy.networking.k8s.io/v1beta1
            kind: ClusterNetworkPolicy
            metadata: {name: guard-{{_own.Ns}} }
            spec:
              tier: Admin
              priority: 5
              subject: {namespaces: {matchLabels: {kubernetes.io/metadata.name: {{_own.Ns}} } } }
              egress: [{action: Deny, to: [{namespaces: {matchLabels: { {{Marker}}: {{Marker}} } } }]}]
            """);
        _other.PutPolicy(Marker, Marker, "policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]");
    }

    private Task<bool> OutboundAsync() => Scene.ReachesAsync(_own.Client.Namespace, _other.ClusterIp, Scene.Port);

    private Task<bool> InboundAsync() => Scene.ReachesAsync(_other[Peer].Namespace, _own.AddressOf("db-0"), Scene.TargetPort);

    private Task<bool> InsideAsync() => Scene.ReachesAsync(_other[Stranger].Namespace, _other.AddressOf(Peer), Scene.TargetPort);

    private async Task ConnectAsync()
    {
        // The peer knows the team's pod by a name of its own.
        lab.Script = query => DnsWire.Answer(query, DnsWire.Address(null, _own.AddressOf("db-0"), 600));
        await LabDns.ResolveAsync(_other[Peer].Namespace, DomainLab.Scripted(_own.IsV6), $"{Marker}.example.test", _own.IsV6);
        await LabDns.ResolveAsync(_own.Client.Namespace, DomainLab.ClusterDns(_own.IsV6), "api.example.test", _own.IsV6);
        await LabDns.AskAsync(_other[Peer].Namespace, DomainLab.ClusterDns(_own.IsV6), DnsWire.Query($"{Marker}.missing.test", _own.IsV6));
        await DomainLab.UntilAsync(async () => await OutboundAsync() && await InboundAsync() && await InsideAsync() && await _own.TryAsync(), "all connect");
    }

    private async Task AskAboutAllowedAsync()
    {
        await MustSayAsync("domains", "api.example.test");
        await MustSayAsync($"why deploy/web {_other.ClusterIp} -p 80", "^✓ ", OutboundAsync);
        await MustSayAsync($"why {_other.Ns}/deploy/vault sts/db", "^✓ ", InboundAsync);
        await MustSayAsync("observe --since 1h", $"{_other.Ns}/vault +{_own.Ns}/db-0");
        await MustSayAsync($"observe --since 1h --pod {_other.Ns}/vault --top workloads", $"{_other.Ns}/vault");
        await MustSayAsync("policy suggest", $"kubernetes.io/metadata.name: .?{_other.Ns}[^$]*allows all pods of namespace {_other.Ns}");

        await File.WriteAllTextAsync(Path.Combine(lab.Cluster.Folder, "suggested.yaml"), (await RunAsync("policy suggest")).Stdout);
        await File.WriteAllTextAsync(Path.Combine(lab.Cluster.Folder, "deny.yaml"),
            "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}, policyTypes: [Ingress, Egress]}}");
        await MustSayAsync("what-if -f deny.yaml", $"would break[^$]*✗ {_other.Ns}/vault → {_own.Ns}/db-0 tcp/[^$]*deny.yaml: NetworkPolicy {_own.Ns}/deny");
        await MustSayAsync("what-if --delete service/db", $"✗ {_own.Ns}/{Scene.FirstClient} → Service {_own.Ns}/db tcp/\\d+: the Service is deleted");
        await MustSayAsync("what-if -f suggested.yaml", "✓ no recorded connection would break");
    }

    private async Task DenyAsync()
    {
        _other.PutPolicy(Marker, Marker, $"policyTypes: [Ingress], ingress: [{{from: [{{podSelector: {{matchLabels: {{ {Marker}: {Marker} }} }} }}] }}]");
        _own.PutPolicy("lock", "db", "policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]");
        await DomainLab.UntilAsync(async () => !await InsideAsync() && !await InboundAsync() && !await OutboundAsync(), "the policies apply");
    }

    private async Task AskAboutDeniedAsync()
    {
        var (there, here) = ($"a policy in namespace {_other.Ns} denies it", $"NetworkPolicy {_own.Ns}/lock denies it");
        await MustSayAsync($"why deploy/web {_other.ClusterIp} -p 80", $"^✗ .*{there}", OutboundAsync);
        await MustSayAsync($"why deploy/web {_other.Ns}/vault", $"^✗ .*{there}");
        await MustSayAsync($"why {_other.Ns}/vault sts/db", $"^✗ .*{here}[^$]*created NetworkPolicy[^$]*namespaceSelector", InboundAsync);
        await MustSayAsync("why", $"(?=[^$]*{there})[^$]*{here}");
        await MustSayAsync($"why {_other.AddressOf(Peer)}", there);
        await MustSayAsync("observe --since 1h --verdict denied", there);
        await MustSayAsync("observe --since 1h --verdict denied --why", "✗ .* denies it");
        await MustSayAsync("policies", $"guard-{_own.Ns} .*not shown");
        await MustSayAsync("policies lock --at now", $"NetworkPolicy {_own.Ns}/lock");
        await MustSayAsync("what-if --delete netpol/lock", "\\+ any pod → ");
        await MustSayAsync($"why {_other.AddressOf(Stranger)} {_other.AddressOf(Peer)} -p 8080", "Neither .* is in namespace");
        await MustSayAsync($"why neighbor {_other.AddressOf(Peer)} -p 8080", "No attempt .* was recorded");
        await MustSayAsync($"why {Marker[..4]} db", "no pod, workload or Service");
    }

    /// <summary>A right guess gets the same answer as a wrong one.</summary>
    private async Task GuessAsync()
    {
        const string Wrong = "bcdfg";
        string[] guesses =
        [
            $"why deploy/web {_other.Ns}/{Stranger}", $"why {_other.Ns}/sts/{Marker}", $"why deploy/web {_other.Ns}/svc/{Marker}-idle",
            $"why deploy/web {Marker}-idle.{_other.Ns}.svc", $"observe --since 1h --domain {Marker}.example.test", $"observe --since 1h --service {Marker}",
            $"observe --since 1h --pod {Peer}", $"policies {_other.Ns}/{Marker}", $"domains {Marker}.example.test", $"what-if --delete netpol/{_other.Ns}/{Marker}",
            $"what-if --delete service/{Marker}", $"what-if --delete service/{_other.Ns}/{Marker}",
        ];
        foreach (var guess in guesses)
        {
            var answers = await Task.WhenAll(RunAsync(guess), RunAsync(guess.Replace(Marker, Wrong, StringComparison.Ordinal)));
            output.WriteLine($"$ {guess}\n{answers[0].Stdout}{answers[0].Stderr}");
            Assert.Equal($"{answers[1]}", $"{answers[0]}".Replace(Marker, Wrong, StringComparison.Ordinal));
        }
    }

    private Task<ToolRun> RunAsync(string question) => FabricTool.RunAsync(lab.Plugin(_user, $"{question} -n {_own.Ns}"));

    /// <summary>Asks as text and as JSON. No answer on the way may have the marker.</summary>
    private Task MustSayAsync(string question, string pattern, Func<Task<bool>>? attempt = null) => DomainLab.UntilAsync(async () =>
    {
        await (attempt?.Invoke() ?? Task.CompletedTask);
        var answers = await Task.WhenAll(RunAsync($"{question} -v"), RunAsync($"{question} -o json"));
        output.WriteLine($"$ {question}\n{answers[0].Stdout}{answers[0].Stderr}");
        Assert.All(answers, answer => Assert.DoesNotContain(Marker, $"{answer}", StringComparison.Ordinal));
        return Regex.IsMatch(answers[0].Stdout + answers[0].Stderr, pattern) && answers[0].ExitCode == answers[1].ExitCode;
    }, $"kubectl fabric {question} says {pattern}");
}
