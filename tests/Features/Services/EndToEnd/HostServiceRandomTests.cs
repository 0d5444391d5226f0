using System.Text;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Random Services, asked by everybody who can ask, against an oracle.</summary>
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class HostServiceRandomTests(HostServiceLab lab) : IClassFixture<HostServiceLab>
{
    private const int Services = 12, AsksOfEach = 3;

    /// <summary>kube-apiserver allocates the ports above 30085 at random, also to the Services of other tests.</summary>
    private const int FirstNodePort = 30_040;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private readonly SortedSet<string> _wrong = new(StringComparer.Ordinal);

    [SkippableFact]
    public Task Who_answers_and_what_address_it_sees_is_as_documented() => lab.TestAsync(async () =>
    {
        using var near = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearClient = await lab.First.AddPodAsync();
        using var farClient = await lab.Second.AddPodAsync();
        (string Name, LabNamespace At, string Address, EndToEndNode Node, bool IsPod)[] servers =
        [
            ("near", near.Namespace, near.Address, lab.First, true),
            ("far", far.Namespace, far.Address, lab.Second, true),
            ("first", lab.First.Namespace, lab.First.Lab.Address.ToString(), lab.First, false),
            ("second", lab.Second.Namespace, lab.Second.Lab.Address.ToString(), lab.Second, false),
        ];
        (AskingEnd Client, LabNamespace At)[] clients =
        [
            (new AskingEnd("the machine outside", null, ServiceLab.Outside), lab.Underlay.Namespace),
            (new AskingEnd("the first node", lab.First, null), lab.First.Namespace),
            (new AskingEnd("the second node", lab.Second, null), lab.Second.Namespace),
            (new AskingEnd("a pod of the first node", lab.First, nearClient.Address), nearClient.Namespace),
            (new AskingEnd("a pod of the second node", lab.Second, farClient.Address), farClient.Namespace),
        ];
        var listening = servers.Select(s => LabTraffic.Serve(s.At, HostServiceLab.PodPort, s.Name)).ToArray();
        try
        {
            for (var number = 1; number <= Services; number++)
            {
                var random = new Random(number);
                var service = new TracedService(random.Next(3) == 0, random.Next(2) == 0, random.Next(3) == 0,
                    [.. servers.Select(s => new ServingEnd(s.Name, s.Address, s.Node, s.IsPod, (ServingState)random.Next(4)))]);
                Put(number, service);
                foreach (var (client, at) in clients)
                    await AskAsync(number, service, client, at);
            }
            Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
        }
        finally
        {
            foreach (var listener in listening)
                listener.Dispose();
        }
    });

    private async Task AskAsync(int number, TracedService service, AskingEnd client, LabNamespace at)
    {
        foreach (var node in lab.Nodes)
            await ExpectAsync(node, node.Lab.Address.ToString(), FirstNodePort + number, AskedAddress.Other);
        // The machine outside has a route to them by the first node.
        await ExpectAsync(client.Node ?? lab.First, $"192.0.2.{100 + number}", 80, AskedAddress.Other);
        if (client.Node is null)
            await ExpectAsync(lab.First, $"192.0.2.{200 + number}", 80, AskedAddress.Balancer);
        else
            await ExpectAsync(client.Node, $"10.96.1.{number}", 80, AskedAddress.Cluster);

        async Task ExpectAsync(EndToEndNode asked, string address, int port, AskedAddress by)
        {
            var answers = service.AnswersTo(client, asked, by);
            var what = $"{client.Name} asks {address}:{port} of {service}: {string.Join(" or ", answers)}";
            var servers = answers.Select(NameIn).ToHashSet(StringComparer.Ordinal);
            string? answer = null;
            await LabWait.UntilAsync(async () => IsSettled(answer = await AnswerAsync()), what, Long);
            for (var ask = 0; ask < AsksOfEach && answers.Count > 0; ask++)
            {
                if (!answers.Contains(answer ?? ""))
                    _wrong.Add($"{what}, and not {answer ?? "nobody"}");
                answer = await AnswerAsync();
            }

            // Flows and nftables rules of a new Service do not come in one moment. Only whoever asks first may have to wait, or is seen by another address.
            bool IsSettled(string? given) => answers.Count == 0 ? given is null
                : given is not null && (answers.Contains(given) || !servers.Contains(NameIn(given)));

            Task<string?> AnswerAsync() => LabTraffic.AskAsync(at, address, port, client.Node is null ? ServiceLab.Outside : null);
        }
    }

    private static string NameIn(string answer) => answer[..answer.IndexOf(' ')];

    private void Put(int number, TracedService service)
    {
        var endpoints = new StringBuilder();
        foreach (var end in service.Ends.Where(e => e.State != ServingState.Absent))
        {
            var (isReady, isTerminating) = (end.State == ServingState.Ready, end.State == ServingState.Terminating);
            endpoints.Append($"{{addresses: [{end.Address}], nodeName: {end.Node.Lab.Name}, conditions: "
                + $"{{ready: {Text(isReady)}, serving: {Text(isReady || isTerminating)}, terminating: {Text(isTerminating)}}}}}, ");
        }
        lab.Server.Apply($$$"""
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: web-{{{number}}}, namespace: default, labels: {kubernetes.io/service-name: web-{{{number}}}}}
            addressType: IPv4
            endpoints: [{{{endpoints}}}]
            ports: [{name: http, port: {{{HostServiceLab.PodPort}}}}]
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: web-{{{number}}}, namespace: default}
            spec:
              type: LoadBalancer
              clusterIP: 10.96.1.{{{number}}}
              clusterIPs: [10.96.1.{{{number}}}]
              externalIPs: [192.0.2.{{{100 + number}}}]
              ports: [{name: http, port: 80, nodePort: {{{FirstNodePort + number}}}}]
              internalTrafficPolicy: {{{Policy(service.IsInternalLocal)}}}
              externalTrafficPolicy: {{{Policy(service.IsExternalLocal)}}}
              loadBalancerSourceRanges: [{{{(service.HasRanges ? $"{ServiceLab.Outside}/32" : "")}}}]
            status: {loadBalancer: {ingress: [{ip: 192.0.2.{{{200 + number}}}}]}}
            """);

        static string Text(bool value) => value ? "true" : "false";
        static string Policy(bool isLocal) => isLocal ? "Local" : "Cluster";
    }
}
