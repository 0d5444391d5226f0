using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The chain of Nodus' demo (calico-nodus-secondary-sfc-setup) on two nodes, with its networks, labels and addresses.</summary>
public sealed partial class SecondaryInterfacesTests
{
    private const string Chain = "example-networkchaining";

    private static readonly Ovn4nfvKind s_chains = Ovn4nfvKind.All.Single(k => !k.IsNetwork);

    private static readonly string[] s_chainNetworks = ["virtual-net1", "virtual-net2", "dync-net1", "dync-net2"];

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Packets_between_the_ends_pass_through_each_pod_of_the_chain_in_both_directions() => lab.TestAsync(async () =>
    {
        ApplyKinds();
        lab.Server.Apply(string.Join("---\n", [.. s_chainNetworks.Select((n, i) => ChainNetwork(n, 11 * (i + 1))), Namespace("sfc-head", "head"), Namespace("sfc-tail", "tail")]));
        foreach (var network in s_chainNetworks)
            await WaitForStateAsync(Ovn4nfvKind.All[0], network, "Created");
        using var slb = await AddToChainAsync(lab.First, "default", "slb", "app: slb", "virtual-net1", "dync-net1");
        using var ngfw = await AddToChainAsync(lab.Second, "default", "ngfw", "app: ngfw", "dync-net1", "dync-net2");
        using var sdewan = await AddToChainAsync(lab.First, "default", "sdewan", "app: sdewan", "dync-net2", "virtual-net2");
        using var left = await AddToChainAsync(lab.First, "sfc-head", "nginx-left", "sfc: head", "virtual-net1");
        using var right = await AddToChainAsync(lab.Second, "sfc-tail", "nginx-right", "sfc: tail", "virtual-net2");
        // Now the pod has the virtual router's MAC for its next hop. The entry would last longer than the test.
        left.Namespace.Ip("ntable", "change", "name", "arp_cache", "dev", "net0", "base_reachable", "3600000");
        await ReachesAsync(left, AddressOf(slb, "net0"));
        lab.Server.Apply("""
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: NetworkChaining
            metadata: {name: example-networkchaining, namespace: default}
            spec:
              chainType: "Routing"
              routingSpec:
                namespace: "default"
                networkChain: "net=virtual-net1,app=slb,net=dync-net1,app=ngfw,net=dync-net2,app=sdewan,net=virtual-net2"
                left: [{podSelector: {matchLabels: {sfc: head}}, namespaceSelector: {matchLabels: {sfc: head}}}]
                right: [{podSelector: {matchLabels: {sfc: tail}}, namespaceSelector: {matchLabels: {sfc: tail}}}]
            """);
        await WaitForStateAsync(s_chains, Chain, "Created");

        // As traceroute shows it in the demo.
        string[] there = [AddressOf(slb, "net0"), AddressOf(ngfw, "net0"), AddressOf(sdewan, "net0"), AddressOf(right, "net0")];
        string[] back = [AddressOf(sdewan, "net1"), AddressOf(ngfw, "net1"), AddressOf(slb, "net1"), AddressOf(left, "net0")];
        await LabWait.UntilAsync(() => Task.FromResult(left.Pings(there[^1])), "the chain leads from left to right", Long);
        Assert.Equal(there, Route(left, there[^1]));
        Assert.Equal(back, Route(right, back[^1]));
        using var server = LabTraffic.Serve(right.Namespace, 8080, "right");
        Assert.Equal($"right {back[^1]}", await LabTraffic.AskAsync(left.Namespace, there[^1], 8080));

        // The journals know the way.
        var traced = (await FabricTool.RunAsync(
            lab.First, "trace", back[^1], there[^1], "--journal", lab.First.JournalPath, "--journal", lab.Second.JournalPath)).MustEndWith(0).Stdout;
        Assert.True(Regex.IsMatch(traced, "(?s)default/slb.*default/ngfw.*default/sdewan.*sfc-tail/nginx-right"), traced);

        // Without one of its pods there is no chain; with it there is one again.
        await LabelAsync("ngfw", "other");
        await WaitForStateAsync(s_chains, Chain, "CreateInternalError");
        await WaitForNoteAsync(Chain, "Invalid", "spec.routingSpec.networkChain passes through 'app=ngfw'");
        await LabelAsync("ngfw", "ngfw");
        await WaitForStateAsync(s_chains, Chain, "Created");
        await LabWait.UntilAsync(() => Task.FromResult(RoutesOf(left).Length > 0 && left.Pings(there[^1])), "the chain leads there again", Long);

        // Without the object nothing of it stays, and a pod that goes on passing packets on does so in vain.
        await lab.Api.DeleteAsync(s_chains.Resource, "default", Chain, null, default);
        foreach (var pod in (Pod[])[slb, ngfw, sdewan, left, right])
            await LabWait.UntilAsync(() => Task.FromResult(RoutesOf(pod).Length == 0), "the chain's routes are gone", Long);
        await ReachesAsync(left, there[0]);
        foreach (var (pod, by) in (ReadOnlySpan<(Pod, string)>)[(left, there[0]), (slb, there[1]), (ngfw, there[2])])
            pod.Namespace.Ip("route", "add", there[^1], "via", by);
        foreach (var pod in (Pod[])[slb, ngfw, sdewan])
            pod.Namespace.Run("sh", "-c", "for f in /proc/sys/net/ipv4/conf/net*/forwarding; do echo 1 > $f; done");
        await LabWait.UntilAsync(() => Task.FromResult(!left.Pings(there[^1])), "nobody outside of a chain forwards", Long);

        foreach (var pod in (Pod[])[slb, ngfw, sdewan, left, right])
            (await pod.DelAsync()).MustSucceed();
        await DeleteNetworksAsync([.. s_chainNetworks.Select(network => (Ovn4nfvKind.All[0], network))]);
    });

    /// <summary>The demo sfc-setup of OPNFV's plugin. Its file names the network of each end at the other end, and only the subnets are right.</summary>
    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_machine_and_a_pod_on_the_left_reach_the_outside_through_the_chain_of_the_first_demo() => lab.TestAsync(async () =>
    {
        const string Internet = "203.0.113.9";
        (Ovn4nfvKind, string)[] networks =
            [(Ovn4nfvKind.All[1], "left-pnetwork"), (Ovn4nfvKind.All[1], "right-pnetwork"), (Ovn4nfvKind.All[0], "dync-net1"), (Ovn4nfvKind.All[0], "dync-net2")];
        ApplyKinds();
        using var lan = new ProviderLan();
        foreach (var node in lab.Nodes)
            lan.Connect(node.Lab, "eth1");
        var left = lan.AddMachine(100, "172.30.10.101/24");
        left.Ip("route", "add", "default", "via", "172.30.10.3");
        var router = lan.AddMachine(200, "172.30.20.2/24", $"{Internet}/32");
        router.Ip("route", "add", "172.30.0.0/16", "via", "172.30.20.3");
        lab.Server.Apply(string.Join("---\n",
            ProviderYaml("left-pnetwork", 10, 100), ProviderYaml("right-pnetwork", 20, 200), ChainNetwork("dync-net1", 33), ChainNetwork("dync-net2", 44)));
        foreach (var (kind, name) in networks)
            await WaitForStateAsync(kind, name, "Created");
        using var slb = await AddToChainAsync(lab.First, "default", "slb", "app: slb", "left-pnetwork", "dync-net1");
        using var ngfw = await AddToChainAsync(lab.Second, "default", "ngfw", "app: ngfw", "dync-net1", "dync-net2");
        using var sdwan = await AddToChainAsync(lab.First, "default", "sdwan", "app: sdwan", "dync-net2", "right-pnetwork");
        using var ms1 = await AddAsync(lab.Second, "ms1", (Nfn,
            """{ "type": "ovn4nfv", "interface": [{ "name": "left-pnetwork", "interface": "net0", "defaultgateway": "true", "gwipaddress": "172.30.10.3" }]}"""));
        // Machines and pods of the demo have these as their gateways.
        Assert.Equal("172.30.10.3 172.30.20.3", $"{AddressOf(slb, "net0")} {AddressOf(sdwan, "net1")}");

        lab.Server.Apply("""
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: NetworkChaining
            metadata: {name: example-networkchaining, namespace: default}
            spec:
              chainType: "Routing"
              routingSpec:
                namespace: "default"
                networkChain: "app=slb,dync-net1,app=ngfw,dync-net2,app=sdwan"
                leftNetwork: [{networkName: right-pnetwork, gatewayIp: 172.30.10.2, subnet: 172.30.10.0/24}]
                rightNetwork: [{networkName: left-pnetwork, gatewayIp: 172.30.20.2, subnet: 172.30.20.0/24}]
            """);
        await WaitForStateAsync(s_chains, Chain, "Created");

        await LabWait.UntilAsync(() => Task.FromResult(left.Pings(Internet)), "the machine on the left reaches the outside", Long);
        await ReachesAsync(ms1, Internet);
        Assert.Equal(["172.30.10.3", AddressOf(ngfw, "net0"), AddressOf(sdwan, "net0"), Internet], Route(ms1, Internet));

        await lab.Api.DeleteAsync(s_chains.Resource, "default", Chain, null, default);
        foreach (var pod in (Pod[])[slb, ngfw, sdwan, ms1])
            (await pod.DelAsync()).MustSucceed();
        await DeleteNetworksAsync(networks);
        foreach (var node in lab.Nodes)
            await LabWait.UntilAsync(() => Task.FromResult(!node.BridgePorts().Contains("eth1")), $"eth1 is {node.Lab.Name}'s own again", Long);
    });

    /// <summary>Returns when they are gone: another test may make networks of the same names.</summary>
    private async Task DeleteNetworksAsync((Ovn4nfvKind Kind, string Name)[] networks)
    {
        foreach (var (kind, name) in networks)
            await lab.Api.DeleteAsync(kind.Resource, "default", name, null, default);
        foreach (var kind in networks.Select(network => network.Kind).Distinct())
        {
            await LabWait.UntilAsync(async () => (await lab.Api.ListAsync(kind.Resource, new ObjectQuery("default"), 0, null, null, default)).Items.All(
                o => !networks.Any(network => network.Kind == kind && network.Name == o.Metadata.Name)), "the networks' objects are gone", Long);
        }
    }

    private static string ProviderYaml(string name, int subnet, int vlan) => $$"""
        apiVersion: k8s.plugin.opnfv.org/v1alpha1
        kind: ProviderNetwork
        metadata: {name: {{name}}, namespace: default}
        spec:
          cniType: ovn4nfv
          ipv4Subnets: [{subnet: 172.30.{{subnet}}.0/24, name: subnet1, gateway: 172.30.{{subnet}}.1/24, excludeIps: 172.30.{{subnet}}.2}]
          providerNetType: VLAN
          vlan: {vlanId: "{{vlan}}", providerInterfaceName: eth1, logicalInterfaceName: eth1.{{vlan}}, vlanNodeSelector: all}

        """;

    private static string ChainNetwork(string name, int subnet) => $$"""
        apiVersion: k8s.plugin.opnfv.org/v1alpha1
        kind: Network
        metadata: {name: {{name}}, namespace: default, labels: {net: {{name}} }, annotations: {fabric.cni.dev/namespace-selector: ""} }
        spec:
          cniType : ovn4nfv
          ipv4Subnets: [{subnet: 172.30.{{subnet}}.0/24, name: subnet1, gateway: 172.30.{{subnet}}.1/24, excludeIps: 172.30.{{subnet}}.2}]

        """;

    private static string Namespace(string name, string label) => $$"""
        apiVersion: v1
        kind: Namespace
        metadata: {name: {{name}}, labels: {sfc: {{label}} } }

        """;

    private async Task<Pod> AddToChainAsync(EndToEndNode node, string ns, string name, string label, params string[] networks)
    {
        var wanted = new JsonObject
        {
            ["type"] = "ovn4nfv", ["interface"] = new JsonArray([.. networks.Select((n, i) => new JsonObject { ["name"] = n, ["interface"] = $"net{i}" })]),
        };
        lab.Server.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: {{ns}}, labels: { {{label}} }, annotations: {k8s.plugin.opnfv.org/nfn-network: '{{wanted.ToJsonString()}}' } }
            spec: {nodeName: {{node.Lab.Name}}, containers: [{name: main, image: none}]}
            """);
        var known = await lab.Api.GetAsync(PodObject.Resource, ns, name, default);
        var pod = node.NewPod();
        pod.CniArgs = $"IgnoreUnknown=1;K8S_POD_NAMESPACE={ns};K8S_POD_NAME={name};K8S_POD_UID={known.Metadata.Uid}";
        await pod.AddAsync();
        await PatchAsync(ns, name, $$$"""{"status":{"phase":"Running","podIP":"{{{pod.Address}}}"} }""", "status");
        return pod;
    }

    private Task LabelAsync(string pod, string app) => PatchAsync("default", pod, $$$"""{"metadata":{"labels":{"app":"{{{app}}}"} } }""", null);

    private Task PatchAsync(string ns, string pod, string patch, string? subresource) =>
        lab.Api.PatchAsync(PodObject.Resource, ns, pod, new ApiPatch.Merge(Encoding.UTF8.GetBytes(patch)), subresource, default);

    /// <summary>Who answers that a packet has used up its hops, from the first to the destination.</summary>
    private static string[] Route(Pod from, string to) =>
    [
        .. Enumerable.Range(1, 4).Select(ttl => from.Namespace.Run("sh", "-c", $"ping -c 1 -W 15 -n -t {ttl} {to} || true").Split('\n')
            .Where(l => l.Contains("icmp_seq=1", StringComparison.Ordinal))
            .Select(l => l.Split(' ').SkipWhile(w => !w.Equals("from", StringComparison.OrdinalIgnoreCase)).ElementAt(1).TrimEnd(':'))
            .FirstOrDefault("*")),
    ];

    private static string RoutesOf(Pod pod) => pod.Namespace.Ip("route", "show", "proto", "250").Trim();
}
