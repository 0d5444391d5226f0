using System.Net;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.Demo;

/// <summary>Two nodes on which the configurations of five other systems run side by side, as their users have them.</summary>
internal sealed class CompatDemo(Report report)
{
    private const string ServerAddress = "10.90.0.210";

    private const string UserBridge = "br1";

    private const string Pods = """{"cniVersion": "1.0.0", "name": "pods", "type": "fabric-cni"}""";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private static readonly string[] s_names = ["ovs", "linen", "ovn4nfvk8s-cni", "k-vswitch-cni"];

    private readonly List<KubernetesNode> _nodes = [];
    private readonly List<CompatPod> _pods = [];

    /// <returns>The exit code: 0 if all expectations held.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        report.Line("Fabric in the place of other plugins: their configurations, annotations and objects, as they are");
        using var wire = LabUnderlay.Create();
        using var api = await report.DoAsync("starting the Kubernetes API", () => Task.Run(() => LabApi.Start(ServerAddress, Places.Definitions), cancellationToken));
        wire.Namespace.Ip("address", "add", $"{ServerAddress}/24", "dev", LabUnderlay.Device);
        await using var way = new LabRelay(wire.Namespace, IPAddress.Parse(ServerAddress), api.Port, api.Port);
        try
        {
            await StartAsync(wire, api, cancellationToken);
            var before = _nodes.ConvertAll(Traces);
            await OvsAsync(api, cancellationToken);
            await LinenAsync(api, cancellationToken);
            await Ovn4nfvAsync(api, cancellationToken);
            await VSwitchAsync(api, cancellationToken);
            await MultusAsync(api, cancellationToken);
            await EndAsync(before, cancellationToken);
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
            foreach (var pod in _pods)
                pod.Dispose();
            foreach (var node in _nodes)
                node.Dispose();
        }
    }

    private async Task StartAsync(LabUnderlay wire, LabApi api, CancellationToken cancellationToken)
    {
        report.Heading("1. Two nodes; each agent puts its plugin there under the other plugins' names too");
        await report.DoAsync("starting Open vSwitch and fabric-node on both", async () =>
        {
            await Task.Run(() =>
            {
                for (var i = 0; i < 2; i++)
                    _nodes.Add(KubernetesNode.Make(wire, api));
                foreach (var node in _nodes)
                {
                    node.Lab.Ovs.AddBridge(UserBridge, "standalone");
                    node.StartAgent("--install-compatibility-names", "on");
                }
            }, cancellationToken);
            await Wait.UntilAsync(() => _nodes.All(n => File.Exists(Path.Combine(n.ConfDir, "10-fabric.conflist"))), "both can attach pods", Long, cancellationToken);
            await Wait.UntilAsync(() => _nodes.All(n => n.Fabric("mesh").Split('\n').Count(l => l.StartsWith("node", StringComparison.Ordinal)) == 2),
                "the nodes have a tunnel to each other", Long, cancellationToken);
        });
        report.Expect(_nodes.All(n => s_names.All(name => File.Exists(Path.Combine(n.BinDir, name)))), $"installed as {string.Join(", ", s_names)}");
    }

    private async Task OvsAsync(LabApi api, CancellationToken cancellationToken)
    {
        report.Heading($"2. ovs-cni: pods on the user's own bridge {UserBridge}, by VLAN");
        var (one, two, other) = (await PodAsync(api, 0, "ovs-1"), await PodAsync(api, 0, "ovs-2"), await PodAsync(api, 0, "ovs-other"));
        one.Attach("net1", OnVlan(100, 2));
        var address = two.Attach("net1", OnVlan(100, 3));
        other.Attach("net1", OnVlan(200, 4));
        report.Expect(await Wait.HoldsAsync(() => one.Pings(address), Long, cancellationToken), "two pods of VLAN 100 reach each other");
        report.Expect(!other.Pings(address), "one of VLAN 200 with an address of the same subnet does not reach them");
    }

    private static string OnVlan(int vlan, int host) => $$$"""
        {"cniVersion": "1.0.0", "name": "storage", "type": "ovs", "bridge": "{{{UserBridge}}}", "vlan": {{{vlan}}},
         "ipam": {"type": "static", "addresses": [{"address": "192.0.2.{{{host}}}/24"}]}}
        """;

    private async Task LinenAsync(LabApi api, CancellationToken cancellationToken)
    {
        report.Heading("3. Linen: the Linux bridges of both nodes, joined behind the plugin bridge");
        var (here, there) = (await PodAsync(api, 0, "linen-1"), await PodAsync(api, 1, "linen-2"));
        here.Attach("eth0", BehindBridge(_nodes[0], 1));
        var address = there.Attach("eth0", BehindBridge(_nodes[1], 2));
        report.Expect(await Wait.HoldsAsync(() => here.Pings(address), Long, cancellationToken), "a pod reaches one on the other node");
    }

    private static string BehindBridge(KubernetesNode node, int number) => $$$$"""
        {"cniVersion": "1.0.0", "name": "linen", "plugins": [
          {"type": "bridge", "bridge": "kbr0", "mtu": 1450, "ipam": {"type": "host-local", "dataDir": "{{{{node.BinDir}}}}-leases",
            "ranges": [[{"subnet": "10.77.0.0/16", "rangeStart": "10.77.{{{{number}}}}.2", "rangeEnd": "10.77.{{{{number}}}}.99"}]]}},
          {"type": "linen", "runtimeConfig": {"ovs": {"isMaster": true, "ovsBridge": "br0", "vtepIPs": []}}}]}
        """;

    private async Task Ovn4nfvAsync(LabApi api, CancellationToken cancellationToken)
    {
        report.Heading("4. ovn4nfv: a network as an object, and an annotation that asks for an interface on it");
        api.Apply(await File.ReadAllTextAsync(Places.Ovn4nfvDefinitions, cancellationToken));
        api.Apply("""
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: Network
            metadata: {name: ovn-priv-net, namespace: default}
            spec: {cniType: ovn4nfv, ipv4Subnets: [{name: subnet1, subnet: 172.16.44.0/24, gateway: 172.16.44.1/24}]}
            """);
        await report.DoAsync("waiting for the network", () => Wait.UntilAsync(
            () => _nodes.All(n => n.Fabric("network", "list").Contains("ovn-priv-net", StringComparison.Ordinal)), "both nodes know it", Long, cancellationToken));
        const string Wanted = """{"type": "ovn4nfv", "interface": [{"name": "ovn-priv-net", "interface": "net0"}]}""";
        var (here, there) = (await PodAsync(api, 0, "nfn-1", Wanted), await PodAsync(api, 1, "nfn-2", Wanted));
        here.Attach("eth0", Pods);
        there.Attach("eth0", Pods);
        report.Expect(await Wait.HoldsAsync(() => here.Pings(there.AddressOf("net0")), Long, cancellationToken), "the pods reach each other over net0");
        const string Status = "k8s.v1.cni.cncf.io/network-status";
        string? told = null;
        await Wait.HoldsAsync(() => (told = api.Admin.GetAsync(PodObject.Resource, "default", here.Name, cancellationToken).GetAwaiter().GetResult()
            .Metadata.Annotations?.GetValueOrDefault(Status)) is not null, Long, cancellationToken);
        report.Expect(told?.Contains(here.AddressOf("net0"), StringComparison.Ordinal) == true, $"{Status} tells other tools of it");
    }

    private async Task VSwitchAsync(LabApi api, CancellationToken cancellationToken)
    {
        report.Heading("5. k-vswitch: its configuration attaches pods to Fabric's network");
        var (old, pod) = (await PodAsync(api, 0, "kvs-1"), await PodAsync(api, 1, "kvs-2"));
        old.Attach("eth0", $$$"""
            {"cniVersion": "0.3.1", "name": "k-vswitch", "type": "k-vswitch-cni", "bridge": "k-vswitch0", "isGateway": true, "isDefaultGateway": true,
             "ipam": {"type": "host-local", "subnet": "{{{_nodes[0].PodCidr}}}", "dataDir": "{{{_nodes[0].BinDir}}}-leases"}}
            """);
        var address = pod.Attach("eth0", Pods);
        report.Expect(await Wait.HoldsAsync(() => old.Pings(address), Long, cancellationToken), "such a pod reaches one of Fabric's own on the other node");
    }

    private async Task MultusAsync(LabApi api, CancellationToken cancellationToken)
    {
        report.Heading("6. Multus: a second interface by a NetworkAttachmentDefinition");
        var (here, there) = (await PodAsync(api, 0, "multus-1"), await PodAsync(api, 1, "multus-2"));
        here.Attach("eth0", Pods);
        there.Attach("eth0", Pods);
        // Multus puts the definition's name where the configuration has none.
        var second = there.Attach("net1", """{"cniVersion": "0.4.0", "name": "second", "type": "fabric-cni"}""");
        report.Expect(there.AddressOf("net1") == second && there.Interfaces == 3, $"net1 has {second}, beside eth0");
        report.Expect(await Wait.HoldsAsync(() => here.Pings(there.AddressOf("eth0")), Long, cancellationToken), "eth0 is reached as before");
        report.Command("fabric ports", _nodes[0].Fabric("ports"));
    }

    private async Task EndAsync(List<string> before, CancellationToken cancellationToken)
    {
        report.Heading("7. All pods detached: what is left of them?");
        await report.DoAsync($"detaching {_pods.Count} pods", () => Task.Run(() => _pods.ForEach(p => p.Detach()), cancellationToken));
        report.Expect(await Wait.HoldsAsync(() => _pods.TrueForAll(p => p.Interfaces == 1), Long, cancellationToken), "their namespaces hold nothing but lo");
        for (var i = 0; i < _nodes.Count; i++)
        {
            var (node, was, now) = (_nodes[i], before[i], "");
            var isSame = await Wait.HoldsAsync(() => (now = Traces(node)) == was, Long, cancellationToken);
            report.Expect(isSame, $"{node.Name} has the bridges and ports of before its first pod");
            if (!isSame)
                report.Block($"before:\n{was}\nnow:\n{now}");
        }
    }

    private static string Traces(KubernetesNode node) => string.Concat(node.Lab.Ovs.Vsctl("list-br").Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(bridge => $"{bridge}: {string.Join(' ', node.Lab.Ovs.Vsctl("list-ports", bridge).Split('\n', StringSplitOptions.RemoveEmptyEntries))}\n"));

    /// <summary>A Pod object on a node, and the namespace that a container runtime would make for it.</summary>
    private async Task<CompatPod> PodAsync(LabApi api, int node, string name, string? interfaces = null)
    {
        var annotations = interfaces is null ? "{}" : $"{{k8s.plugin.opnfv.org/nfn-network: '{interfaces}'}}";
        api.Apply($$$"""
            apiVersion: v1
            kind: Pod
            metadata:
              name: {{{name}}}
              namespace: default
              annotations: {{{annotations}}}
            spec: {nodeName: {{{_nodes[node].Name}}}, containers: [{name: main, image: none}]}
            """);
        var known = await api.Admin.GetAsync(PodObject.Resource, "default", name, default);
        var pod = new CompatPod(_nodes[node], name, known.Metadata.Uid!);
        _pods.Add(pod);
        return pod;
    }
}
