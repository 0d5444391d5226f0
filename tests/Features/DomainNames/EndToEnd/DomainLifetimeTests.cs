using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Lab;
using Fabric.Messages;
using static Fabric.EndToEnd.DomainLab;

namespace Fabric.EndToEnd;

/// <summary>How long answers count, what restarts keep, and what the history says of both.</summary>
[Trait("Tier", "all")]
[Collection(nameof(DomainLab))]
[Trait("Feature", "domain-names")]
public sealed class DomainLifetimeTests(DomainLab lab)
{
    private static readonly bool[] s_families = [false, true];

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task The_remedy_for_an_address_with_several_names_lists_them(bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "kept.test");
        lab.Answer(29, ttl: 300);
        await pod.ResolveAsync(Scripted(v6), "asked.test", v6);
        var address = await pod.ResolveAsync(Scripted(v6), "other.test", v6);

        await UntilAsync(async () => await WhyAsync(pod, address) is var answer && answer.Contains("it also resolved", StringComparison.Ordinal)
            && answer.Contains("asked.test", StringComparison.Ordinal) && answer.Contains("other.test", StringComparison.Ordinal), "why names both");
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_connection_outlives_its_answer_and_ends_with_its_name(bool v6) => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "short.test, kept.test");
        lab.Answer(20, ttl: 0);
        var address = await pod.ResolveAsync(Scripted(v6), "short.test", v6);
        using var connection = LabDns.Open(pod.Namespace, address, SocketType.Stream);
        await connection.ConnectAsync(address, InternetServers.EchoPort);
        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(pod.Namespace, $"{address}", 1));
        await UntilAsync(async () => !await pod.ReachesAsync(address, DomainPod.Briefly), "the answer expires");
        await UntilAsync(async () => (await WhyAsync(pod, address)).Contains("for short.test expired", StringComparison.Ordinal), "the journal has that");
        var deniedAt = Now();
        // A command may take longer than the answer is valid, so this time comes from the journal.
        using var why = JsonDocument.Parse(await WhyAsync(pod, address, "-o", "json"));
        var expiredAt = why.RootElement.GetProperty("diagnosis").GetProperty("incidents")[0].GetProperty("from").GetDateTimeOffset();
        var allowedAt = Rfc3339TimeConverter.Text(expiredAt.AddMilliseconds(-1));

        Assert.True(await EchoesAsync(connection));
        AssertSays($"allowed by NetworkPolicy {pod.Name}, egress-domains, for short.test: resolver {Scripted(v6)} answered short.test with {address} at .*TTL 0 s",
            await pod.FabricAsync("trace", pod.Ip(v6), $"{address}", "--port", "7", "--at", allowedAt));
        AssertSays(@"(?s)for short.test expired .*raise --dns-grace-period.*the answer had expired [\d.]+ ?m?s earlier", await WhyAsync(pod, address, "--until", deniedAt));
        AssertSays($"(?s)resolve an allowed name before it connects.*no DNS answer with {Address(21, v6)} was seen for this pod",
            await WhyAsync(pod, Address(21, v6)));
        await UntilAsync(async () => (await pod.FabricAsync("observe", "--since", "5m", "-n", pod.Ns, "--domain", "short.test", "--verdict", "denied"))
            .Contains("the DNS answer for short.test had expired", StringComparison.Ordinal), "the denial is recorded");

        await pod.AllowAsync("first.test, short.test:7");
        Assert.True(await EchoesAsync(connection));
        await pod.AllowAsync("first.test");
        await UntilAsync(async () => !await EchoesAsync(connection, DomainPod.Briefly), "the connection ends");
    });

    [SkippableFact]
    public Task An_untrusted_resolvers_answer_arrives_allows_nothing_and_is_explained() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.cache.test");

        var address = await pod.ResolveAsync(Untrusted, "a.cache.test", v6: false);

        Assert.False(await pod.ReachesAsync(address, DomainPod.Briefly));
        await UntilAsync(async () => (await WhyAsync(pod, address))
            .Contains($"the answer came from an untrusted resolver: resolver {Untrusted} answered a.cache.test", StringComparison.Ordinal), "why explains it");
        Assert.Contains($"pod {pod.Name} resolves allowed names with {Untrusted}", await pod.FabricAsync("status"), StringComparison.Ordinal);
        var explanation = await pod.FabricAsync("explain", "drop", pod.Name, $"{address}");
        Assert.Contains("untrusted resolver", explanation, StringComparison.Ordinal);
        Assert.Contains($"→ let the pod use the cluster's DNS, or add {Untrusted} to --dns-resolvers", explanation, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task Lookups_and_known_addresses_work_without_the_agent_and_a_restart_forgets_nothing() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "*.example.test");
        await FabricTool.UntilJournalledAsync(lab.First, ClusterDns(v6: false), "53");
        var known = await Task.WhenAll(s_families.Select(v6 => pod.ResolveAsync(ClusterDns(v6), "api.example.test", v6)));

        lab.First.Agent!.Pause();
        await UntilAsync(() => pod.IsAnsweredAsync(ClusterDns(v6: false)), "DNS works while the agent hangs");
        lab.First.Agent.Kill();
        var missed = await pod.ResolveAsync(ClusterDns(v6: true), "other.example.test", v6: true);
        await AssertKnownAsync();
        Assert.False(await pod.ReachesAsync(missed, DomainPod.Briefly));

        await lab.First.StartAsync();
        await pod.UntilRulesAsync("*.example.test");
        await AssertKnownAsync();
        Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(ClusterDns(v6: true), "other.example.test", v6: true)));

        lab.First.Ovs.KillVswitchd();
        lab.First.Ovs.StartVswitchd();
        await UntilAsync(() => pod.ReachesAsync(missed, DomainPod.Briefly), "the flows are back in a new Open vSwitch");
        await UntilAsync(() => pod.ReachesAsync(known[0], DomainPod.Briefly), "in both families");

        async Task AssertKnownAsync() => Assert.All(await Task.WhenAll(known.Select(address => pod.ReachesAsync(address))), Assert.True);
    });

    [SkippableFact]
    public Task A_restart_of_the_agent_loses_no_answer() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "busy.test");
        lab.Answer(30, ttl: 300);
        var known = await pod.ResolveAsync(Scripted(v6: false), "busy.test", v6: false);
        var restart = Task.Run(async () =>
        {
            Assert.Equal(0, lab.First.Agent!.Terminate());
            await lab.First.StartAsync();
            await pod.UntilRulesAsync("busy.test");
        });

        while (!restart.IsCompleted)
        {
            await pod.ResolveAsync(Scripted(v6: false), "busy.test", v6: false);
            Assert.True(await pod.ReachesAsync(known));
        }

        await restart;
    });

    [SkippableFact]
    public Task A_new_pods_first_lookup_counts_and_its_flows_are_no_drift() => lab.TestAsync(async () =>
    {
        lab.Server.Apply("""
            apiVersion: policy.networking.k8s.io/v1beta1
            kind: ClusterNetworkPolicy
            metadata: {name: all}
            spec:
              tier: Admin
              priority: 1
              subject: {pods: {namespaceSelector: {}, podSelector: {matchLabels: {app: web}}}}
              egress: [{action: Accept, to: [{domainNames: [api.example.test]}]}, {action: Deny, to: [{networks: [198.18.0.0/15]}]}]
            """);
        try
        {
            await lab.First.CrashAndRestartAsync();
            await UntilAsync(async () => (await NodeAdmin.PoliciesAsync(lab.First)).Conditions.IsEmpty, "the policies are read");
            await using var pod = await lab.AddPodAsync(lab.First, null);

            Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(ClusterDns(v6: false), "api.example.test", v6: false)));
            await pod.UntilRulesAsync("api.example.test");
            (await FabricTool.RunAsync(lab.First, "verify")).MustEndWith(0);
            AssertSays($"table=152,.*# pod {pod.Name}", await pod.FabricAsync("flows"));
            (await FabricTool.RunAsync(lab.First, "trace", pod.Name, Scripted(v6: false), "--proto", "udp", "--port", "53")).MustEndWith(0);
            Assert.DoesNotContain(await lab.First.EventsAsync(), e => e.Event is FlowEvent.DriftFound);
        }
        finally
        {
            await lab.Api.DeleteAsync(Policy.ClusterNetworkPolicyObject.Resource, null, "all", null, default);
        }
    });

    [SkippableFact]
    public Task A_name_behind_a_second_NIC_is_allowed() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.First, "lan.test");
        using var lan = new ProviderLan();
        lan.Connect(lab.First.Lab, "eth2");
        lab.First.Namespace.Run("sh", "-ec",
            "sysctl -qw net.ipv6.conf.eth2.disable_ipv6=0; ip address add 172.16.44.1/24 dev eth2; ip address add fd09:44::1/64 dev eth2 nodad");
        var machine = lan.AddMachine(0, "172.16.44.2/24", "fd09:44::2/64");
        using var server = LabTraffic.Serve(machine, 8080, "machine");
        lab.Script = query => DnsWire.Answer(query, DnsWire.Address(null, IPAddress.Parse(DnsWire.QuestionOf(query).IsV6 ? "fd09:44::2" : "172.16.44.2"), 60));

        foreach (var v6 in s_families)
        {
            await UntilAsync(() => Task.FromResult(machine.Pings(v6 ? "fd09:44::1" : "172.16.44.1")), "the NIC answers");
            var address = await pod.ResolveAsync(Scripted(v6), "lan.test", v6);
            Assert.StartsWith("machine", await LabTraffic.AskAsync(pod.Namespace, $"{address}", 8080), StringComparison.Ordinal);
        }
    });

    [SkippableFact]
    public Task Without_a_policy_records_have_names_from_which_policies_are_suggested_tested_and_redacted() => lab.TestAsync(async () =>
    {
        await using var pod = await lab.AddPodAsync(lab.Second, null);
        await UntilAsync(async () => (await FabricTool.RunAsync(lab.Second, "status", "--all-nodes")).ExitCode == 0, "the agents reach each other");
        foreach (var (name, v6) in new[] { ("api", false), ("api", true), ("www", false) })
        {
            var address = await pod.ResolveAsync(ClusterDns(v6), $"{name}.example.test", v6);
            using var connection = LabDns.Open(pod.Namespace, address, SocketType.Stream);
            await connection.ConnectAsync(address, InternetServers.EchoPort);
        }

        string[] observe = ["observe", "--since", "5m", "-n", pod.Ns, "--domain"];
        await UntilAsync(async () => (await pod.FabricAsync([.. observe, "*.example.test"])).Split("tcp/7").Length == 4, "the connections are recorded");
        AssertSays($@"\n.* {pod.Name} +www\.example\.test .*\n(fabric:|$)", await pod.FabricAsync([.. observe, "host.cdn.test"]));

        var file = Path.Combine(lab.Second.Options["state-dir"], "suggested.yaml");
        var suggested = (await FabricTool.RunAsync(lab.Second, "policy", "suggest", "-n", pod.Ns)).MustEndWith(0).Stdout;
        AssertSays("egress-domains: .?api.example.test:7, www.example.test:7", suggested);
        Assert.DoesNotContain("198.18", suggested, StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, suggested);
        Assert.DoesNotContain("example.test", await pod.FabricAsync("what-if", "-f", file), StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, suggested.Replace("api.example.test:7, ", "", StringComparison.Ordinal));
        Assert.Contains("api.example.test", (await FabricTool.RunAsync(lab.Second, "what-if", "-f", file)).MustEndWith(4).Stdout, StringComparison.Ordinal);

        await pod.AllowAsync("*.example.test");
        Assert.True(await pod.ReachesAsync(Address(1, v6: false)), "an answer from before the rule counts");
        var bundle = Path.Combine(lab.Second.Options["state-dir"], "redacted.gz");
        (await FabricTool.RunAsync(lab.Second, "journal", "export", bundle, "--redact")).MustEndWith(0);
        Assert.DoesNotMatch(@"example\.test|cdn\.test", LabCommand.Run("sh", "-c", "gzip -dc \"$0\" | tr -cd '[:print:]'", bundle));
        (await FabricTool.RunAsync(lab.Second, "journal", "import", bundle, $"{bundle}.d")).MustEndWith(0);
        AssertSays(@"dns-\w+\.dns-\w+\.dns-\w+ .* valid .* NetworkPolicy", await pod.FabricAsync("domains", "--journal", $"{bundle}.d/journal.db"));
    });

    /// <summary>A failure shows the whole output.</summary>
    private static void AssertSays(string pattern, string output) => Assert.True(Regex.IsMatch(output, pattern), $"no match for {pattern} in:\n{output}");

    private static string Now() => Rfc3339TimeConverter.Text(DateTimeOffset.UtcNow);

    private static Task<string> WhyAsync(DomainPod pod, IPAddress target, params string[] more) =>
        pod.FabricAsync(["why", pod.Ip(target.AddressFamily == AddressFamily.InterNetworkV6), $"{target}", "--port", "7", "-v", .. more]);

    private static async Task<bool> EchoesAsync(Socket connection, TimeSpan? within = null)
    {
        using var deadline = new CancellationTokenSource(within ?? TimeSpan.FromSeconds(30));
        try
        {
            await connection.SendAsync(new byte[1], deadline.Token);
            return await connection.ReceiveAsync(new byte[1], deadline.Token) == 1;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
