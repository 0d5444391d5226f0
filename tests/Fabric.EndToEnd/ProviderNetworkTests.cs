using System.Text;
using System.Text.Json.Nodes;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class ProviderNetworkLab() : KubernetesLab(2, isStore: true);

/// <summary>Pods and machines outside of the cluster on one VLAN or LAN, as users of ovn4nfv's ProviderNetwork have them.</summary>
[Trait("Tier", "all")]
public sealed class ProviderNetworkTests(ProviderNetworkLab lab) : IClassFixture<ProviderNetworkLab>
{
    private const string Nic = "eth1";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    private static readonly Ovn4nfvKind s_kind = Ovn4nfvKind.All[1];

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task Pods_of_all_nodes_and_machines_on_the_vlan_reach_each_other() => lab.TestAsync(async () =>
    {
        using var lan = NewLan();
        var onVlan = lan.AddMachine(100, "172.16.33.2/24", "fd09:33::2/64");
        var onOtherVlan = lan.AddMachine(101, "172.16.33.2/24");
        await ApplyAsync("tagged", "172.16.33.0/24", "172.16.33.2 172.16.33.5..172.16.33.10", $$"""
            ipv6Subnets: [{subnet: 'fd09:33::/64', name: v6, gateway: 'fd09:33::1', excludeIps: 'fd09:33::2'}]
              providerNetType: VLAN
              vlan: {vlanId: "100", providerInterfaceName: {{Nic}}, logicalInterfaceName: {{Nic}}.100, vlanNodeSelector: all}
            """);
        // The pods come at once, while the nodes may still be attaching the NIC.
        await LabWait.UntilAsync(async () => !(await NodeAdmin.NetworksAsync(lab.First)).Networks.IsEmpty, "the network exists", Long);
        using var here = await AddAsync(lab.First, "tagged-1", "tagged");
        using var there = await AddAsync(lab.Second, "tagged-2", "tagged");
        foreach (var pod in (Pod[])[here, there])
        {
            var (v4, v6) = AddressesOf(pod);
            await ReachesAsync(onVlan, v4);
            await ReachesAsync(onVlan, v6);
            await ReachesAsync(pod.Namespace, "172.16.33.2");
            await ReachesAsync(pod.Namespace, "fd09:33::2");
            Assert.Contains(MacOf(pod.Namespace, "net0"), onVlan.Ip("neigh", "show", v4), StringComparison.Ordinal);
            Assert.Contains(MacOf(onVlan, "eth0"), pod.Namespace.Ip("neigh", "show", "172.16.33.2"), StringComparison.Ordinal);
            // The LAN's fragments are larger than the tunnels' MTU.
            foreach (var address in (string[])[v4, v6])
                onVlan.Run("ping", "-c", "1", "-w", "15", "-s", "5000", "-n", address);
            Assert.False(onOtherVlan.Pings(v4), "another VLAN is another LAN");
            // Each node sends what it gets to its own pods only, so nothing arrives twice.
            Assert.DoesNotContain("DUP!", onVlan.Run("ping", "-c", "3", "-i", "0.2", "-n", v4), StringComparison.Ordinal);
        }
        await ReachesAsync(here.Namespace, AddressesOf(there).V4);
        foreach (var address in (string[])[AddressesOf(there).V4, AddressesOf(there).V6])
        {
            Assert.Contains(" mtu 1450", here.Namespace.Ip("route", "get", address), StringComparison.Ordinal);
            here.Namespace.Run("ping", "-c", "1", "-w", "15", "-s", "5000", "-n", address);
        }
        using var server = LabTraffic.Serve(onVlan, 8080, "outside");
        Assert.Equal($"outside {AddressesOf(here).V4}", await LabTraffic.AskAsync(here.Namespace, "172.16.33.2", 8080));
        (await FabricTool.RunAsync(lab.First, "verify")).MustEndWith(0);

        await lab.First.CrashAndRestartAsync();
        onVlan.MustPing(AddressesOf(here).V4);
        (await here.DelAsync()).MustSucceed();
        (await there.DelAsync()).MustSucceed();
        await lab.Api.DeleteAsync(s_kind.Resource, "default", "tagged", null, default);
        await lab.First.CrashAndRestartAsync();
        await MustBeGivenBackAsync();
    });

    [SkippableFact]
    public Task An_interface_without_tags_is_joined_on_the_nodes_that_the_labels_name() => lab.TestAsync(async () =>
    {
        using var lan = NewLan();
        var outside = lan.AddMachine(0, "172.16.34.2/24");
        await lab.Api.PatchAsync(NodeObject.Resource, null, lab.First.Lab.Name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$$"""{"metadata":{"labels":{"kubernetes.io/hostname":"{{{lab.First.Lab.Name}}}"} } }""")), null, default);
        await ApplyAsync("plain", "172.16.34.0/24", "172.16.34.2", $$"""
            providerNetType: DIRECT
              direct: {providerInterfaceName: {{Nic}}, directNodeSelector: specific, nodeLabelList: [kubernetes.io/hostname={{lab.First.Lab.Name}}]}
            """);
        await LabWait.UntilAsync(() => Task.FromResult(lab.First.BridgePorts().Contains(Nic)), "the interface is joined", Long);
        using var here = await AddAsync(lab.First, "plain-1", "plain");
        using var there = await AddAsync(lab.Second, "plain-2", "plain");
        await ReachesAsync(outside, AddressesOf(here).V4);
        await ReachesAsync(here.Namespace, "172.16.34.2");
        await ReachesAsync(there.Namespace, AddressesOf(here).V4);
        Assert.DoesNotContain(Nic, lab.Second.BridgePorts());
        Assert.False(there.Namespace.Pings("172.16.34.2"), "its node is not on the LAN");
        (await here.DelAsync()).MustSucceed();
        (await there.DelAsync()).MustSucceed();
        await lab.Api.DeleteAsync(s_kind.Resource, "default", "plain", null, default);
        await MustBeGivenBackAsync();
    });

    [SkippableTheory]
    [InlineData("eth7", "there is no interface eth7")]
    [InlineData(LabNode.UnderlayNic, $"{LabNode.UnderlayNic} is a port of the Open vSwitch bridge {LabNode.UnderlayBridge}")]
    [InlineData("fabt-addr", "fabt-addr has the node's own address 192.0.2.77")]
    public Task An_interface_that_can_t_be_joined_is_named_and_left_alone(string nic, string why) => lab.TestAsync(async () =>
    {
        if (nic == lab.First.Lab.UnderlayDevice)
            why = $"{nic} has the node's own address {lab.First.Lab.Address}";
        lab.First.Namespace.Ip("link", "add", "fabt-addr", "type", "veth", "peer", "name", "fabt-addr2");
        lab.First.Namespace.Ip("address", "add", "192.0.2.77/24", "dev", "fabt-addr");
        var before = lab.First.BridgePorts();
        await ApplyAsync("wrong", "172.16.35.0/24", "", $$"""
            providerNetType: DIRECT
              direct: {providerInterfaceName: {{nic}}, directNodeSelector: all}
            """);
        await WaitForNoteAsync("wrong", why);
        Assert.Equal(before, lab.First.BridgePorts());
        await lab.Api.DeleteAsync(s_kind.Resource, "default", "wrong", null, default);
        await MustBeGivenBackAsync();
        lab.First.Namespace.Ip("link", "delete", "fabt-addr");
    });

    [SkippableFact]
    public Task An_interface_with_the_nodes_own_address_keeps_it_beside_the_pods_vlan() => lab.TestAsync(async () =>
    {
        using var lan = NewLan();
        var onVlan = lan.AddMachine(100, "172.16.36.2/24");
        var neighbour = lan.AddMachine(0, "192.0.2.99/24");
        lab.First.Namespace.Ip("address", "add", "192.0.2.77/24", "dev", Nic);
        neighbour.MustPing("192.0.2.77");
        await ApplyAsync("beside", "172.16.36.0/24", "172.16.36.2", $$"""
            providerNetType: VLAN
              vlan: {vlanId: "100", providerInterfaceName: {{Nic}}, logicalInterfaceName: {{Nic}}.100, vlanNodeSelector: all}
            """);
        if (HasVlanInterfaces())
        {
            await LabWait.UntilAsync(() => Task.FromResult(lab.First.BridgePorts().Contains($"{Nic}.100")), "the VLAN interface is joined", Long);
            using var pod = await AddAsync(lab.First, "beside-1", "beside");
            await ReachesAsync(onVlan, AddressesOf(pod).V4);
            (await pod.DelAsync()).MustSucceed();
        }
        else
        {
            await WaitForNoteAsync("beside", $"{Nic} has the node's own address 192.0.2.77, so these pods need the VLAN interface {Nic}.100 on it, and the kernel can't create it");
        }
        Assert.DoesNotContain(Nic, lab.First.BridgePorts());
        neighbour.MustPing("192.0.2.77");
        await lab.Api.DeleteAsync(s_kind.Resource, "default", "beside", null, default);
        await MustBeGivenBackAsync();
        await LabWait.UntilAsync(
            () => Task.FromResult(!lab.First.Namespace.Ip("link").Contains($"{Nic}.100", StringComparison.Ordinal)), "the VLAN interface is deleted", Long);

        static bool HasVlanInterfaces()
        {
            using var scratch = LabNamespace.Create("vlan");
            scratch.Ip("link", "add", "fabt0", "type", "veth", "peer", "name", "fabt1");
            return scratch.Run("sh", "-c", "ip link add link fabt0 name fabt0.1 type vlan id 1 2>&1 || true").Trim().Length == 0;
        }
    });

    [SkippableFact]
    public Task An_interface_that_gets_an_address_of_the_node_later_is_given_back() => lab.TestAsync(async () =>
    {
        using var lan = NewLan();
        await ApplyAsync("late", "172.16.37.0/24", "", $$"""
            providerNetType: DIRECT
              direct: {providerInterfaceName: {{Nic}}, directNodeSelector: all}
            """);
        await WaitUntilJoinedAsync();

        lab.First.Namespace.Ip("address", "add", "192.0.2.77/24", "dev", Nic);

        await LabWait.UntilAsync(() => Task.FromResult(!lab.First.BridgePorts().Contains(Nic)), "the interface is the node's own again", Long);
        await WaitForNoteAsync("late", $"{Nic} has the node's own address 192.0.2.77");
        await lab.Api.DeleteAsync(s_kind.Resource, "default", "late", null, default);
        await MustBeGivenBackAsync();
    });

    [SkippableFact]
    public Task Behind_a_bridge_of_the_users_node_and_pods_share_an_interface() => lab.TestAsync(async () =>
    {
        using var lan = NewLan();
        var outside = lan.AddMachine(0, "172.16.38.2/24");
        foreach (var command in (string[])
            [
                "link add lan0 type bridge", "link add pods0 type veth peer name pods1", $"link set {Nic} master lan0", "link set pods1 master lan0 up",
                "link set pods0 up", "address add 172.16.38.3/24 dev lan0", "link set lan0 up",
            ])
            lab.First.Namespace.Ip(command.Split(' '));
        lab.Underlay.Datapath.PrepareSender(lab.First.Namespace, "pods0");
        await ApplyAsync("shared", "172.16.38.0/24", "172.16.38.2 172.16.38.3", """
            providerNetType: DIRECT
              direct: {providerInterfaceName: pods0, directNodeSelector: any}
            """);

        using var pod = await AddAsync(lab.First, "shared-1", "shared");

        await ReachesAsync(outside, AddressesOf(pod).V4);
        await ReachesAsync(outside, "172.16.38.3");
        await ReachesAsync(pod.Namespace, "172.16.38.3");
        (await pod.DelAsync()).MustSucceed();
        await lab.Api.DeleteAsync(s_kind.Resource, "default", "shared", null, default);
        await MustBeGivenBackAsync();
        lab.First.Namespace.Ip("link", "delete", "lan0");
        lab.First.Namespace.Ip("link", "delete", "pods0");
    });

    private ProviderLan NewLan()
    {
        var lan = new ProviderLan();
        foreach (var node in lab.Nodes)
            lan.Connect(node.Lab, Nic);
        return lan;
    }

    private async Task ApplyAsync(string name, string subnet, string excluded, string provider)
    {
        lab.Server.Apply(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "manifests", "ovn4nfv.yaml")));
        lab.Server.Apply($$"""
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: ProviderNetwork
            metadata: {name: {{name}}, namespace: default}
            spec:
              cniType: ovn4nfv
              ipv4Subnets: [{subnet: {{subnet}}, name: subnet1, excludeIps: '{{excluded}}'}]
              {{provider}}
            """);
        await LabWait.UntilAsync(
            async () => (await lab.Api.GetAsync(s_kind.Resource, "default", name, default)).Status?.State == "Created", $"{name} is there", Long);
    }

    private Task WaitForNoteAsync(string network, string why) => LabWait.UntilAsync(
        async () => (await lab.Api.ListAsync(EventObject.Resource, new ObjectQuery("default"), 0, null, null, default)).Items.Any(
            e => e.InvolvedObject.Name == network && e.Reason == "InterfaceNotJoined"
                && e.Message.StartsWith($"node {lab.First.Lab.Name}: {why}", StringComparison.Ordinal)), $"an Event: {why}", Long);

    private async Task WaitUntilJoinedAsync()
    {
        foreach (var node in lab.Nodes)
            await LabWait.UntilAsync(() => Task.FromResult(node.BridgePorts().Contains(Nic)), $"{Nic} of {node.Lab.Name} is joined", Long);
    }

    private async Task MustBeGivenBackAsync()
    {
        await LabWait.UntilAsync(async () => (await NodeAdmin.NetworksAsync(lab.First)).Networks.IsEmpty, "the network goes with its object", Long);
        foreach (var node in lab.Nodes)
        {
            await LabWait.UntilAsync(() => Task.FromResult(!node.BridgePorts().Contains(Nic)), $"{Nic} is {node.Lab.Name}'s own again", Long);
            await LabWait.UntilAsync(async () => (await node.StateAsync()).Networks.IsEmpty, $"{node.Lab.Name} leaves the network", Long);
        }
    }

    private async Task<Pod> AddAsync(EndToEndNode node, string name, string network)
    {
        var wanted = $$"""{"type":"ovn4nfv","interface":[{"name":"{{network}}","interface":"net0","netType":"provider"}]}""";
        var known = await lab.PutPodAsync(node, name, ("k8s.plugin.opnfv.org/nfn-network", wanted.Replace("\"", "\\\"", StringComparison.Ordinal)));
        var pod = node.NewPod(ipv6: true);
        pod.CniArgs = $"IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={known.Metadata.Uid}";
        return await pod.AddAsync();
    }

    private static (string V4, string V6) AddressesOf(Pod pod)
    {
        var all = JsonNode.Parse(pod.Namespace.Ip("-json", "address", "show", "dev", "net0"))![0]!["addr_info"]!.AsArray()
            .Where(a => a!["scope"]!.GetValue<string>() == "global").Select(a => a!["local"]!.GetValue<string>()).ToArray();
        return (all.First(a => !a.Contains(':', StringComparison.Ordinal)), all.FirstOrDefault(a => a.Contains(':', StringComparison.Ordinal)) ?? "");
    }

    private static string MacOf(LabNamespace at, string device) =>
        JsonNode.Parse(at.Ip("-json", "link", "show", "dev", device))![0]!["address"]!.GetValue<string>();

    private static Task ReachesAsync(LabNamespace from, string address) =>
        LabWait.UntilAsync(() => Task.FromResult(from.Pings(address)), $"{from.Name} reaches {address}", Long);
}
