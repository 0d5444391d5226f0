using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Demo;

/// <summary>A dual-stack cluster on the kernel datapath, small enough for an emulated guest.</summary>
internal sealed class KernelDemo(Report report, CancellationToken cancellationToken)
{
    private const string ServerAddress = "10.90.0.210", ServiceCidrs = "10.96.0.0/16,fd00:10:96::/112";

    private static readonly string[] s_clusterIps = ["10.96.0.80", "fd00:10:96::80"];

    private static readonly string[] s_options =
        ["--cluster-cidr", "10.244.0.0/16,fd00:10:244::/48", "--service-cidr", ServiceCidrs, "--services", "all", "--remoting-address", "off"];

    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(2), s_connectTimeout = TimeSpan.FromSeconds(2);

    private readonly List<KubernetesNode> _nodes = [];
    private readonly Stack<IDisposable> _made = [];

    /// <returns>The exit code: 0 if all expectations held.</returns>
    public async Task<int> RunAsync()
    {
        report.Line("Fabric on the kernel datapath: two dual-stack nodes, a Service, a policy, and an agent that is killed");
        report.Heading("1. Two nodes, each a network namespace with its own Open vSwitch and agent");
        using var wire = LabUnderlay.Create(ipv6: true, datapath: LabDatapath.Kernel);
        using var api = await report.DoAsync("starting the Kubernetes API",
            () => Task.Run(() => LabApi.Start(ServerAddress, Places.Definitions, serviceCidrs: ServiceCidrs), cancellationToken));
        wire.Namespace.Ip("address", "add", $"{ServerAddress}/24", "dev", LabUnderlay.Device);
        await using var relay = new LabRelay(wire.Namespace, IPAddress.Parse(ServerAddress), api.Port, api.Port);
        try
        {
            await StartAsync(wire, api);
            report.Heading("2. Pods reach each other on one node and across nodes");
            var (web, cron, db) = (await AttachAsync(api, _nodes[0], "web"), await AttachAsync(api, _nodes[1], "cron"), await AttachAsync(api, _nodes[1], "db"));
            await ExpectAsync(cron, "db on its own node", db.Addresses, isAnswered: true);
            await ExpectAsync(web, "db through the tunnel", db.Addresses, isAnswered: true);

            report.Heading("3. A Service in front of db, without kube-proxy");
            ApplyService(api, db);
            await ExpectAsync(web, "the Service", s_clusterIps, isAnswered: true);
            await ExpectAsync(cron, "the Service", s_clusterIps, isAnswered: true);

            report.Heading("4. A NetworkPolicy lets only web connect to db");
            api.Apply("""
                apiVersion: networking.k8s.io/v1
                kind: NetworkPolicy
                metadata: {name: db, namespace: default}
                spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]}
                """);
            await ExpectAsync(cron, "the Service", s_clusterIps, isAnswered: false);
            await ExpectAsync(web, "the Service", s_clusterIps, isAnswered: true);

            await KillAgentAsync(api, web, cron, db);
            return report.Verdict();
        }
        catch (Exception e) when (e is LabException or DemoException or KubernetesException)
        {
            foreach (var node in _nodes.Where(n => File.Exists(n.AgentLog)))
                report.Block($"--- agent of {node.Name}\n{string.Join('\n', File.ReadLines(node.AgentLog).TakeLast(20))}");
            throw;
        }
        finally
        {
            while (_made.TryPop(out var thing))
                thing.Dispose();
        }
    }

    private async Task StartAsync(LabUnderlay wire, LabApi api)
    {
        await report.DoAsync("starting Open vSwitch on both", () => Task.Run(() =>
        {
            for (var i = 0; i < 2; i++)
            {
                _nodes.Add(KubernetesNode.Make(wire, api));
                _made.Push(_nodes[^1]);
            }
        }, cancellationToken));
        await report.DoAsync("starting fabric-node on both", () =>
        {
            _nodes.ForEach(node => node.StartAgent(s_options));
            return WaitUntilReadyAsync();
        });
        var datapath = _nodes[0].Lab.Ovs.Appctl("dpctl/show");
        report.Command("ovs-appctl dpctl/show", datapath);
        report.Expect(datapath.StartsWith("system@", StringComparison.Ordinal), "the bridge is in the kernel");
    }

    private async Task KillAgentAsync(LabApi api, CompatPod web, CompatPod cron, CompatPod db)
    {
        var node = _nodes[1];
        report.Heading($"5. The agent of {node.Name} is killed (SIGKILL); db forgets its neighbors, and must resolve them without it");
        node.KillAgent();
        db.Network.Ip("neighbour", "flush", "all");
        await ExpectAsync(web, "the Service", s_clusterIps, isAnswered: true);
        await ExpectAsync(cron, "the Service", s_clusterIps, isAnswered: false);

        await report.DoAsync("starting the agent again", () =>
        {
            File.Delete(ConfigurationOf(node));
            node.StartAgent(s_options);
            return WaitUntilReadyAsync();
        });
        await ExpectAsync(await AttachAsync(api, node, "late"), "web", web.Addresses, isAnswered: true);
    }

    /// <summary>An agent installs this file once it can attach pods.</summary>
    private static string ConfigurationOf(KubernetesNode node) => Path.Combine(node.ConfDir, "10-fabric.conflist");

    private Task WaitUntilReadyAsync() =>
        Wait.UntilAsync(() => _nodes.All(node => File.Exists(ConfigurationOf(node))), "the agents are ready", s_deadline, cancellationToken);

    /// <summary>As scheduler, runtime and kubelet do it: the object, the ADD, the addresses in the object's status.</summary>
    private Task<CompatPod> AttachAsync(LabApi api, KubernetesNode node, string name) => report.DoAsync($"attaching the pod {name} on {node.Name}", async () =>
    {
        api.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: default, labels: {app: {{name}} } }
            spec: {nodeName: {{node.Name}}, containers: [{name: main, image: none}]}
            """);
        var known = await api.Admin.GetAsync(PodObject.Resource, "default", name, cancellationToken);
        var pod = new CompatPod(node, name, known.Metadata.Uid!, ipv6: true);
        _made.Push(pod);
        pod.Attach("eth0", await File.ReadAllTextAsync(ConfigurationOf(node), cancellationToken));
        var addresses = string.Join(", ", pod.Addresses.Select(address => $$"""{"ip": "{{address}}"}"""));
        await api.Admin.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$"""{"status": {"phase": "Running", "podIPs": [{{addresses}}]} }""")), "status", cancellationToken);
        using var inside = NetworkNamespace.Open(pod.Network.NetnsPath);
        _made.Push(TcpEcho.Listen(inside));
        return pod;
    });

    private static void ApplyService(LabApi api, CompatPod endpoint)
    {
        api.Apply($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: db, namespace: default}
            spec:
              ipFamilyPolicy: RequireDualStack
              clusterIP: {{s_clusterIps[0]}}
              clusterIPs: ['{{string.Join("', '", s_clusterIps)}}']
              ports: [{name: echo, port: {{TcpEcho.Port}} }]
            """);
        foreach (var (address, family) in endpoint.Addresses.Zip([4, 6]))
        {
            api.Apply($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: db-{{family}}, namespace: default, labels: {kubernetes.io/service-name: db} }
                addressType: IPv{{family}}
                endpoints: [{addresses: ['{{address}}']}]
                ports: [{name: echo, port: {{TcpEcho.Port}} }]
                """);
        }
    }

    private async Task ExpectAsync(CompatPod client, string target, IEnumerable<string> addresses, bool isAnswered)
    {
        using var inside = NetworkNamespace.Open(client.Network.NetnsPath);
        foreach (var address in addresses)
        {
            var server = new IPEndPoint(IPAddress.Parse(address), TcpEcho.Port);
            var holds = await Wait.HoldsAsync(
                () => TcpEcho.CallAsync(inside, server, cancellationToken, s_connectTimeout).GetAwaiter().GetResult() is not null == isAnswered,
                s_deadline, cancellationToken);
            report.Expect(holds, $"{client.Name} {(isAnswered ? "exchanges 64 KiB with" : "does not reach")} {target} at {address}");
        }
    }
}
