using System.Net;
using System.Net.Sockets;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.Demo;

/// <summary>A pod may reach one domain name, and the history tells which answer let a connection pass.</summary>
/// <param name="outside">The namespace of a machine beside the nodes. It has the resolver and the servers.</param>
internal sealed class DomainChapter(Report report, LabApi api, LabNamespace outside, CancellationToken cancellationToken)
{
    /// <summary>The agents' options. The short grace period spares the demo a minute.</summary>
    public static readonly string[] Options = ["--dns-resolvers", Resolver, "--dns-grace-period", "3s"];

    private const string Resolver = "10.90.0.220", Api = "10.90.0.221", Tracker = "10.90.0.222";

    private const int Port = 443;

    private const string Policy = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata:
          name: web-egress
          namespace: shop
          annotations: {fabric.cni.dev/egress-domains: '*.payments.example:443'}
        spec:
          podSelector: {matchLabels: {app: web}}
          policyTypes: [Egress]
          egress: [{ports: [{port: 53, protocol: UDP}]}]
        """;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(30), s_briefly = TimeSpan.FromSeconds(1);

    /// <param name="web">The pod shop/web, on <paramref name="node"/>.</param>
    public async Task RunAsync(KubernetesNode node, LabNamespace web)
    {
        foreach (var address in (string[])[Resolver, Api, Tracker])
            outside.Ip("address", "add", $"{address}/24", "dev", LabUnderlay.Device);
        using var resolver = new ScriptedDns(outside, IPAddress.Parse(Resolver), query => DnsWire.Answer(query,
            DnsWire.Address(null, IPAddress.Parse(DnsWire.QuestionOf(query).Name == "api.payments.example" ? Api : Tracker), ttl: 2)));
        using var server = LabDns.Open(outside, IPAddress.Any, SocketType.Stream);
        server.Bind(new IPEndPoint(IPAddress.Any, Port));
        server.Listen();

        report.Command("cat web-egress.yaml", Policy);
        api.Apply(Policy);
        report.Expect(await BecomesAsync(() => !Connects(web, Api, s_briefly)), $"the policy is applied: web does not reach {Api}, which it has not resolved");

        await LabDns.ResolveAsync(web, Resolver, "api.payments.example", v6: false);
        report.Expect(Connects(web, Api, s_deadline), "web resolves api.payments.example, and connects to it");
        await LabDns.ResolveAsync(web, Resolver, "ads.tracker.example", v6: false);
        report.Expect(!Connects(web, Tracker, s_briefly), "it can resolve ads.tracker.example too, but not connect to it");
        Ask(node, "domains");

        report.Expect(await BecomesAsync(() => !Connects(web, Api, s_briefly)), "after the TTL and the grace period, the old address takes no new connection");
        var why = Ask(node, "why", "shop/web", Api, "--port", $"{Port}", "--since", "8s");
        report.Expect(why.Contains("The answer had expired", StringComparison.Ordinal), "the history names the answer, its resolver and its expiry");
        report.Expect(Ask(node, "observe", "--since", "1m", "--domain", "*.tracker.example").Contains("ads.tracker.example", StringComparison.Ordinal),
            "the flow records have names");
    }

    private string Ask(KubernetesNode node, params string[] arguments)
    {
        var answer = node.Ask(arguments);
        report.Command($"fabric {string.Join(' ', arguments.Select(word => word.Contains('*', StringComparison.Ordinal) ? $"'{word}'" : word))}", answer);
        report.Line();
        return answer;
    }

    private Task<bool> BecomesAsync(Func<bool> condition) => Wait.HoldsAsync(condition, s_deadline, cancellationToken);

    private static bool Connects(LabNamespace from, string address, TimeSpan within)
    {
        using var socket = LabDns.Open(from, IPAddress.Any, SocketType.Stream);
        var connecting = socket.ConnectAsync(IPAddress.Parse(address), Port);
        return Task.WaitAny([connecting], within) == 0 && connecting.IsCompletedSuccessfully;
    }
}
