using System.Text.Json.Nodes;

namespace Fabric.Kernel;

/// <summary>Dual-stack virtual, routed and provider networks.</summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "virtual-networks")]
public sealed class NetworkTests(KernelLab lab)
{
    private const int Port = KernelLab.Port;

    [SkippableFact]
    public Task Virtual_networks_with_equal_subnets_are_isolated() => lab.RunAsync(async () =>
    {
        await CreateAsync("blue", 9, isRouted: false);
        await CreateAsync("red", 9, isRouted: false);
        using var client = await AddPodAsync(lab.First, "blue");
        using var blue = await AddPodAsync(lab.Second, "blue");
        using var red = await AddPodAsync(lab.First, "red");
        using var redThere = await AddPodAsync(lab.Second, "red");
        Assert.Equal((blue.Address, blue.AddressV6), (redThere.Address, redThere.AddressV6));

        foreach (var v6 in (bool[])[false, true])
        {
            await Expect.AnswerAsync($"blue {client.Ip(v6)}", client.Namespace, blue.Ip(v6), Port);
            await Expect.AnswerAsync($"red {red.Ip(v6)}", red.Namespace, redThere.Ip(v6), Port);
            client.Namespace.Ip("route", "add", "default", "via", Gateway(9, v6));
            await Expect.DropAsync(client.Namespace, lab.ServerOn(lab.First).Ip(v6), Port);
        }
    });

    [SkippableFact]
    public Task Routed_networks_reach_each_other_and_their_gateways() => lab.RunAsync(async () =>
    {
        await CreateAsync("green", 7, isRouted: true);
        await CreateAsync("lime", 8, isRouted: true);
        using var green = await AddPodAsync(lab.First, "green");
        using var lime = await AddPodAsync(lab.Second, "lime");

        foreach (var v6 in (bool[])[false, true])
        {
            green.Namespace.Ip("route", "add", "default", "via", Gateway(7, v6));
            lime.Namespace.Ip("route", "add", "default", "via", Gateway(8, v6));
            await LabWait.UntilAsync(() => Task.FromResult(green.Pings(Gateway(7, v6))), "the gateway answers", Expect.Deadline);
            await Expect.AnswerAsync($"lime {green.Ip(v6)}", green.Namespace, lime.Ip(v6), Port);
        }
    });

    [SkippableFact]
    public Task A_provider_network_carries_all_protocols_and_fragments_to_and_from_a_VLAN() => lab.RunAsync(async () =>
    {
        using var lan = new ProviderLan();
        lan.Connect(lab.First.Lab, "eth1");
        var host = lan.AddMachine(100, "172.16.33.2/24", "fd09:33::2/64");
        var control = lan.AddMachine(100, "172.16.33.3/24", "fd09:33::3/64");
        await using var network = await lab.Api.CreateAsync("""
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: ProviderNetwork
            metadata: {name: lan, namespace: default}
            spec:
              cniType: ovn4nfv
              ipv4Subnets: [{subnet: 172.16.33.0/24, name: v4, excludeIps: '172.16.33.2 172.16.33.3'}]
              ipv6Subnets: [{subnet: 'fd09:33::/64', name: v6, gateway: 'fd09:33::1', excludeIps: 'fd09:33::2 fd09:33::3'}]
              providerNetType: VLAN
              vlan: {vlanId: "100", providerInterfaceName: eth1, logicalInterfaceName: eth1.100, vlanNodeSelector: all}
            """);
        await Expect.EventuallyAsync("the network exists", async () => $"{(await network.GetAsync())["status"]?["state"]}", state => state == "Created");
        using var pod = await lab.AddPodAsync(lab.First, "provider", annotations: """
            k8s.plugin.opnfv.org/nfn-network: '{"type": "ovn4nfv", "interface": [{"name": "lan", "interface": "net0", "netType": "provider"}]}'
            """);
        var addresses = JsonNode.Parse(pod.Namespace.Ip("-json", "address", "show", "dev", "net0", "scope", "global"))![0]!["addr_info"]!.AsArray()
            .Select(address => $"{address!["local"]}").Where(address => address.Length > 0).ToList();

        foreach (var v6 in (bool[])[false, true])
        {
            var (hostAddress, podAddress) = (v6 ? "fd09:33::2" : "172.16.33.2", addresses.Single(a => a.Contains(':', StringComparison.Ordinal) == v6));
            await EchoAsync(Protocol.Udp, control, host, hostAddress, 5_000);
            foreach (var (protocol, bytes) in new[] { (Protocol.Udp, 100), (Protocol.Tcp, 200_000), (Protocol.Sctp, 1_000), (Protocol.Udp, 5_000) })
            {
                await EchoAsync(protocol, pod.Namespace, host, hostAddress, bytes);
                await EchoAsync(protocol, host, pod.Namespace, podAddress, bytes);
            }
        }
    });

    private static async Task EchoAsync(Protocol protocol, LabNamespace from, LabNamespace to, string address, int bytes)
    {
        using var connection = await Connection.OpenAsync(protocol, from, to, address);
        await Expect.EchoAsync(connection, bytes);
    }

    private static string Gateway(int subnet, bool v6) => v6 ? $"fd0{subnet}::1" : $"10.{subnet}.0.1";

    private async Task CreateAsync(string name, int subnet, bool isRouted)
    {
        var network = await lab.Api.CreateAsync($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: Network
            metadata: {name: {{name}} }
            spec: {namespaceSelector: {}, subnets: [{cidr: 10.{{subnet}}.0.0/24}, {cidr: 'fd0{{subnet}}::/64'}], routed: {{(isRouted ? "true" : "false")}} }
            """);
        await Expect.EventuallyAsync(
            $"{name} is ready", async () => $"{(await network.GetAsync())["status"]?["conditions"]?[0]?["reason"]}", reason => reason == "Created");
    }

    private Task<Pod> AddPodAsync(EndToEndNode node, string network) => lab.AddPodAsync(node, network, network, $$"""{"network": "{{network}}"}""");
}
