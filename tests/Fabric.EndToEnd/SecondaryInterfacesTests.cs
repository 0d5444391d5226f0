using System.Text.Json.Nodes;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

public sealed class FurtherInterfacesLab() : KubernetesLab(2, isStore: true);

/// <summary>Pods whose annotations ask for further interfaces, as users of ovn4nfv write them.</summary>
public sealed partial class SecondaryInterfacesTests(FurtherInterfacesLab lab) : IClassFixture<FurtherInterfacesLab>
{
    private const string Nfn = "k8s.plugin.opnfv.org/nfn-network";

    private const string Status = "k8s.v1.cni.cncf.io/network-status";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Two_replicas_reach_each_other_over_both_networks_of_the_example() => lab.TestAsync(async () =>
    {
        ApplyKinds();
        lab.Server.Apply(NetworkYaml("ovn-port-net", "172.16.33.0/24", "172.16.33.1/24") + "---\n" + NetworkYaml("ovn-priv-net", "172.16.44.0/24", "172.16.44.1/24"));
        await WaitForStateAsync(Ovn4nfvKind.All[0], "ovn-port-net", "Created");
        await WaitForStateAsync(Ovn4nfvKind.All[0], "ovn-priv-net", "Created");
        const string Example = """
            { "type": "ovn4nfv", "interface": [{ "name": "ovn-port-net", "interface": "net0" , "defaultGateway": "false"},
              { "name": "ovn-priv-net", "interface": "net1" , "defaultGateway": "false"}]}
            """;
        using var here = await AddAsync(lab.First, "replica-1", (Nfn, Example));
        using var there = await AddAsync(lab.Second, "replica-2", (Nfn, Example));
        await ReachesAsync(here, AddressOf(there, "net0"));
        await ReachesAsync(there, AddressOf(here, "net1"));
        var noted = await NoteOfAsync("replica-1", "k8s.plugin.opnfv.org/ovnInterfaces");
        Assert.Equal(["net0", "net1", "*"], noted.Select(i => i!["interface"]!.GetValue<string>()));
        Assert.Equal([AddressOf(here, "net0") + "/24", AddressOf(here, "net1") + "/24", here.Address + "/24"], noted.Select(i => i!["ip_address"]!.GetValue<string>()));
        Assert.Equal("172.16.33.1 false", $"{noted[0]!["gateway_ip"]} {noted[0]!["defaultGateway"]}");
        Assert.StartsWith("172.16.33.", AddressOf(here, "net0"), StringComparison.Ordinal);
        Assert.StartsWith("172.16.44.", AddressOf(here, "net1"), StringComparison.Ordinal);
        await ReachesAsync(here, there.Address);
        (await here.CheckAsync()).MustSucceed();

        // Pods on one network each reach each other by the networks' gateways.
        using var port = await AddAsync(lab.First, "port-1", (Nfn, """{"type":"ovn4nfv","interface":[{"name":"ovn-port-net","interface":"net0"}]}"""),
            ("ovnNetworkRoutes", """[{"dst":"172.16.44.0/24","gw":"172.16.33.1","dev":"net0"}]"""));
        using var priv = await AddAsync(lab.Second, "priv-1", (Nfn,
            """{"type":"ovn4nfv","interface":[{"name":"ovn-priv-net","interface":"net0","defaultGateway":"true"}]}"""));
        await ReachesAsync(port, AddressOf(priv, "net0"));
        await ReachesAsync(priv, AddressOf(port, "net0"));
        (await port.DelAsync()).MustSucceed();
        (await priv.DelAsync()).MustSucceed();

        foreach (var name in (string[])["ovn-port-net", "ovn-priv-net"])
            await lab.Api.DeleteAsync(Ovn4nfvKind.All[0].Resource, "default", name, null, default);
        await WaitForStateAsync(Ovn4nfvKind.All[0], "ovn-port-net", "DeleteInternalError");
        await WaitForNoteAsync("ovn-port-net", "InUse", lab.First.Lab.Name);
        here.MustPing(AddressOf(there, "net0"), "a network in use serves on");
        (await here.DelAsync()).MustSucceed();
        (await there.DelAsync()).MustSucceed();
        await LabWait.UntilAsync(async () => (await NodeAdmin.NetworksAsync(lab.First)).Networks.IsEmpty, "the networks go with their objects", Long);
        await MustLeaveNothingAsync();
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task What_can_t_be_a_network_and_what_is_not_supported_is_said_on_the_object() => lab.TestAsync(async () =>
    {
        ApplyKinds();
        lab.Server.Apply(NetworkYaml("wrong", "172.16.33.0/24", "172.16.34.1/24") + """
            ---
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: ProviderNetwork
            metadata: {name: pnetwork, namespace: default}
            spec:
              cniType: ovn4nfv
              ipv4Subnets: [{subnet: 172.16.33.0/24, name: subnet1, gateway: 172.16.33.1/24, excludeIps: 172.16.33.2 172.16.33.5..172.16.33.10}]
              providerNetType: VLAN
              vlan: {vlanId: "100", providerInterfaceName: eth1, logicalInterfaceName: eth1.100, vlanNodeSelector: all}
            ---
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: NetworkChaining
            metadata: {name: chain1, namespace: default}
            spec: {chainType: Routing}
            ---
            apiVersion: kubernetes.onap.io/v1
            kind: onapNetwork
            metadata: {name: onap, namespace: default}
            spec: {config: '{"cnitype": "ovn4nfvk8s", "name": "ovn-virt-net1", "subnet": "10.1.20.0/24", "gateway": "10.1.20.1/24"}'}
            """);
        await WaitForStateAsync(Ovn4nfvKind.All[0], "wrong", "CreateInternalError");
        await WaitForNoteAsync("wrong", "Invalid", "172.16.34.1");
        await WaitForStateAsync(Ovn4nfvKind.All[1], "pnetwork", "Created");
        await WaitForNoteAsync("pnetwork", "InterfaceNotJoined", "there is no interface eth1");
        await WaitForStateAsync(Ovn4nfvKind.All[2], "chain1", "CreateInternalError");
        await WaitForNoteAsync("chain1", "Invalid", "spec.routingSpec is missing");
        await WaitForStateAsync(Ovn4nfvKind.All[3], "onap", "Created");
        var networks = (await NodeAdmin.NetworksAsync(lab.First)).Networks.Select(n => n.Network.Value).ToList();
        Assert.Contains("ovn-virt-net1", networks);
        Assert.DoesNotContain("wrong", networks);
        foreach (var (kind, name) in Ovn4nfvKind.All.Zip((string[])["wrong", "pnetwork", "chain1", "onap"]))
            await lab.Api.DeleteAsync(kind.Resource, "default", name, null, default);
        await LabWait.UntilAsync(async () => (await NodeAdmin.NetworksAsync(lab.First)).Networks.IsEmpty, "they take their networks along", Long);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_pod_of_onap_gets_the_address_and_mac_that_it_names() => lab.TestAsync(async () =>
    {
        await CreateAsync("ovn-prot-net", "192.168.1.0/24");
        using var named = await AddAsync(lab.First, "onap-1", ("ovnNetwork",
            """[{ "name": "ovn-prot-net", "interface": "net0", "ipAddress": "192.168.1.203/24", "macAddress": "0a:00:00:00:00:01" }]"""));
        using var other = await AddAsync(lab.Second, "onap-2", ("ovnNetwork", """[{ "name": "ovn-prot-net", "interface": "net0" }]"""));
        Assert.Equal("192.168.1.203", AddressOf(named, "net0"));
        Assert.Contains("0a:00:00:00:00:01", named.Namespace.Ip("link", "show", "net0"), StringComparison.Ordinal);
        await ReachesAsync(other, "192.168.1.203");
        Assert.Equal(
            """{"ip_address":"192.168.1.203/24","mac_address":"0a:00:00:00:00:01","gateway_ip":"192.168.1.1","defaultGateway":"false","interface":"net0"}""",
            Assert.Single(await NoteOfAsync("onap-1", "ovnIfaceList"))!.ToJsonString());

        using var third = await NewAsync(lab.First, "onap-3", ("ovnNetwork",
            """[{ "name": "ovn-prot-net", "interface": "net0" }, { "name": "ovn-prot-net", "interface": "net1", "ipAddress": "192.168.1.203" }]"""));
        var refused = (await third.Call("ADD").RunAsync()).MustFail(109).Message;
        Assert.Contains("annotation ovnNetwork of pod default/onap-3: [1].ipAddress: ", refused, StringComparison.Ordinal);
        Assert.Contains("default/onap-1", refused, StringComparison.Ordinal);
        Assert.Equal(["lo"], DevicesOf(third));
        (await named.DelAsync()).MustSucceed();
        (await other.DelAsync()).MustSucceed();
        await MustLeaveNothingAsync("ovn-prot-net");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Tools_find_the_interfaces_where_multus_would_tell_of_them() => lab.TestAsync(async () =>
    {
        await CreateAsync("told", "172.16.55.0/24");
        using var pod = await AddAsync(lab.First, "told-1", (Nfn, """{"interface":[{"name":"told","interface":"net0"}]}"""));

        var status = await NoteOfAsync("told-1", Status);

        Assert.Equal(["pods eth0 True", "told net0 False"], status.Select(s => $"{s!["name"]} {s["interface"]} {s["default"]!.GetValue<bool>()}"));
        Assert.Equal($$$"""
            {"name":"told","interface":"net0","ips":["{{{AddressOf(pod, "net0")}}}"],"mac":"{{{MacOf(pod, "net0")}}}","mtu":{{{MtuOf(pod, "net0")}}},"default":false,"dns":{}}
            """, status[1]!.ToJsonString());
        (await pod.DelAsync()).MustSucceed();
        await MustLeaveNothingAsync("told");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task What_multus_tells_of_its_own_interfaces_stays() => lab.TestAsync(async () =>
    {
        const string Multus = """[{"name":"pods","interface":"eth0","ips":["10.244.1.3"],"default":true,"dns":{}},{"name":"default/macvlan","interface":"net7"}]""";
        await CreateAsync("beside", "172.16.56.0/24");
        using var pod = await AddAsync(lab.First, "beside-1", (Nfn, """{"interface":[{"name":"beside","interface":"net0"}]}"""), (Status, Multus));

        // Both notes are written at once, so the other one tells that this was looked at.
        await NoteOfAsync("beside-1", "k8s.plugin.opnfv.org/ovnInterfaces");

        Assert.Equal(Multus, (await NoteOfAsync("beside-1", Status)).ToJsonString());
        (await pod.DelAsync()).MustSucceed();
        await MustLeaveNothingAsync("beside");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task The_default_route_leads_where_the_annotation_says_and_pods_are_reached_as_before() => lab.TestAsync(async () =>
    {
        await CreateAsync("ovn-priv-net", "172.16.44.0/24");
        using var there = await lab.Second.AddPodAsync();
        using var pod = await AddAsync(lab.First, "gateway-1", (Nfn,
            """{"type":"ovn4nfv","interface":[{"name":"ovn-priv-net","interface":"net3","defaultGateway":"true","gwipaddress":"172.16.44.201"}]}"""),
            ("ovnNetworkRoutes", """[{"dst":"198.51.100.0/24","gw":"172.16.44.7","dev":"net3"}]"""));
        Assert.StartsWith("default via 172.16.44.201 dev net3 ", pod.Namespace.Ip("route", "show", "default"), StringComparison.Ordinal);
        Assert.Contains("via 172.16.44.7 dev net3", pod.Namespace.Ip("route", "show", "198.51.100.0/24"), StringComparison.Ordinal);
        foreach (var (to, device) in ((string, string)[])[("203.0.113.9", "net3"), ("10.96.0.10", "eth0"), (lab.First.Lab.Address.ToString(), "eth0")])
            Assert.Contains($" dev {device} ", pod.Namespace.Ip("route", "get", to), StringComparison.Ordinal);
        await ReachesAsync(pod, there.Address);
        await ReachesAsync(there, pod.Address);
        await ReachesAsync(pod, lab.First.Lab.Address.ToString());
        (await pod.CheckAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
        (await there.DelAsync()).MustSucceed();
        await MustLeaveNothingAsync("ovn-priv-net");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Ten_interfaces_survive_the_agent_and_a_collection_of_others() => lab.TestAsync(async () =>
    {
        await CreateAsync("ten", "10.77.0.0/16");
        var list = string.Join(",", Enumerable.Range(0, 10).Select(_ => """{"name":"ten"}"""));
        using var pod = await AddAsync(lab.First, "ten-1", (Nfn, $$"""{"type":"ovn4nfv","interface":[{{list}}]}"""));
        Assert.Equal(["eth0", "lo", .. Enumerable.Range(0, 10).Select(i => $"net{i}")], DevicesOf(pod));
        var ports = (await FabricTool.RunAsync(lab.First, "ports")).MustEndWith(0).Stdout;
        Assert.Equal(11, ports.Split('\n').Count(l => l.Contains("default/ten-1", StringComparison.Ordinal)));
        Assert.Contains($"{pod.ContainerId}/net9", (await FabricTool.RunAsync(lab.First, "timeline", "default/ten-1")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        Assert.Contains("/net9)", (await FabricTool.RunAsync(lab.First, "explain", "port", "default/ten-1")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        await lab.First.CrashAndRestartAsync();
        (await (lab.First.Call("GC") with
        {
            Extra = $$"""{"cni.dev/valid-attachments":[{"containerID":"{{pod.ContainerId}}","ifname":"eth0"}]}""",
        }).RunAsync()).MustSucceed();
        (await pod.CheckAsync()).MustSucceed();
        Assert.Equal(pod.Added!.Stdout, (await pod.Call("ADD").RunAsync()).MustSucceed().Stdout);
        (await (lab.First.Call("GC") with { Extra = """{"cni.dev/valid-attachments":[]}""" }).RunAsync()).MustSucceed();
        Assert.Equal(["lo"], DevicesOf(pod));
        await MustLeaveNothingAsync("ten");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task An_agent_killed_in_the_middle_of_an_ADD_leaves_what_the_DEL_takes() => lab.TestAsync(async () =>
    {
        await CreateAsync("cut", "10.78.0.0/16");
        using var pod = await NewAsync(lab.First, "cut-1", (Nfn, """{"interface":[{"name":"cut","defaultGateway":"true"},{"name":"cut"},{"name":"cut"}]}"""));
        using var adding = pod.Call("ADD").Start();
        await lab.First.WaitForEventAsync<PortEvent.AttachmentRequested>(e =>
            e.OwnerInterface is not null && e.Attachment.Container.Value == pod.ContainerId, "an interface is being made");
        await lab.First.CrashAndRestartAsync();
        await CniCall.ReadAsync(adding);
        (await pod.DelAsync()).MustSucceed();
        Assert.Equal(["lo"], DevicesOf(pod));
        await MustLeaveNothingAsync("cut");
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task The_last_release_carries_them_on_and_the_next_agent_takes_them_back()
    {
        var released = new FurtherInterfacesLab();
        return released.TestFromLastReleaseAsync(new SecondaryInterfacesTests(released).RollBackAndUpgradeAsync);
    }

    private Task RollBackAndUpgradeAsync() => lab.TestAsync(async () =>
    {
        lab.First.Program = null;
        await lab.First.CrashAndRestartAsync();
        await CreateAsync("back", "10.79.0.0/16");
        using var pod = await AddAsync(lab.First, "back-1", (Nfn, """{"interface":[{"name":"back","defaultGateway":"true"}]}"""));
        using var other = await AddAsync(lab.First, "back-2", (Nfn, """{"interface":[{"name":"back"}]}"""));
        foreach (var program in new[] { Shipped.ReleasedAgent, null })
        {
            lab.First.Program = program;
            await lab.First.CrashAndRestartAsync();
            pod.MustPing(AddressOf(other, "net0"));
            (await pod.CheckAsync()).MustSucceed();
        }
        (await pod.DelAsync()).MustSucceed();
        (await other.DelAsync()).MustSucceed();
        await MustLeaveNothingAsync("back");
    });

    private async Task<JsonArray> NoteOfAsync(string pod, string key)
    {
        string? text = null;
        await LabWait.UntilAsync(async () => (text = (await lab.Api.GetAsync(PodObject.Resource, "default", pod, default)).Metadata.Annotations!.GetValueOrDefault(key))
            is not null, $"{key} on {pod}", Long);
        return JsonNode.Parse(text!)!.AsArray();
    }

    private void ApplyKinds() => lab.Server.Apply(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "manifests", "ovn4nfv.yaml")));

    private static string NetworkYaml(string name, string subnet, string gateway) => $$"""
        apiVersion: k8s.plugin.opnfv.org/v1alpha1
        kind: Network
        metadata: {name: {{name}}, namespace: default}
        spec:
          cniType : ovn4nfv
          ipv4Subnets:
          - subnet: {{subnet}}
            name: subnet1
            gateway: {{gateway}}

        """;

    private Task WaitForStateAsync(Ovn4nfvKind kind, string name, string state) => LabWait.UntilAsync(
        async () => (await lab.Api.GetAsync(kind.Resource, "default", name, default)).Status?.State == state, $"{name} is {state}", Long);

    private Task WaitForNoteAsync(string name, string reason, string part) => LabWait.UntilAsync(
        async () => (await lab.Api.ListAsync(EventObject.Resource, new ObjectQuery("default"), 0, null, null, default)).Items.Any(
            e => e.InvolvedObject.Name == name && e.Reason == reason && e.Message.Contains(part, StringComparison.Ordinal)), $"an Event {reason} on {name}", Long);

    private static IEnumerable<string> DevicesOf(Pod pod) =>
        JsonNode.Parse(pod.Namespace.Ip("-json", "link", "show"))!.AsArray().Select(l => l!["ifname"]!.GetValue<string>()).Order(StringComparer.Ordinal);

    private Task CreateAsync(string network, string subnet) => lab.CreateNetworkAsync(network, $"allowStaticAddresses: true, subnets: [{{cidr: {subnet}}}]");

    private async Task<Pod> NewAsync(EndToEndNode node, string name, params (string Key, string Value)[] annotations)
    {
        var known = await lab.PutPodAsync(node, name,
            [.. annotations.Select(a => (a.Key, a.Value.ReplaceLineEndings(" ").Replace("\"", "\\\"", StringComparison.Ordinal)))]);
        var pod = node.NewPod();
        pod.CniArgs = $"IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={known.Metadata.Uid}";
        return pod;
    }

    private async Task<Pod> AddAsync(EndToEndNode node, string name, params (string Key, string Value)[] annotations) =>
        await (await NewAsync(node, name, annotations)).AddAsync();

    private static string AddressOf(Pod pod, string device) =>
        JsonNode.Parse(pod.Namespace.Ip("-json", "-4", "address", "show", "dev", device))![0]!["addr_info"]![0]!["local"]!.GetValue<string>();

    private static string MacOf(Pod pod, string device) => LinkOf(pod, device)["address"]!.GetValue<string>();

    private static int MtuOf(Pod pod, string device) => LinkOf(pod, device)["mtu"]!.GetValue<int>();

    private static JsonNode LinkOf(Pod pod, string device) => JsonNode.Parse(pod.Namespace.Ip("-json", "link", "show", "dev", device))![0]!;

    private static Task ReachesAsync(Pod from, string address) =>
        LabWait.UntilAsync(() => Task.FromResult(from.Pings(address)), $"{from.ContainerId} reaches {address}", Long);

    private async Task MustLeaveNothingAsync(params string[] networks)
    {
        foreach (var node in lab.Nodes)
        {
            await LabWait.UntilAsync(async () => (await node.StateAsync()).Networks.IsEmpty, $"{node.Lab.Name} leaves its networks", Long);
            await Leaks.MustBeExactlyAsync(node);
        }
        foreach (var network in networks)
        {
            lab.Server.Delete("networks", network);
            await LabWait.UntilAsync(
                async () => (await NodeAdmin.NetworksAsync(lab.First)).Networks.All(n => n.Network.Value != network), $"{network} is deleted", Long);
        }
    }
}
