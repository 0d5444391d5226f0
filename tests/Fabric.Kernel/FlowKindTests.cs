using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Kernel;

/// <summary>
/// A bridge refuses a flow that needs a feature which its datapath lacks. The lab's agents load the flows of the features that the other tests use;
/// these tests load the rest.
/// </summary>
[Collection(nameof(KernelLab))]
public sealed class FlowKindTests(KernelLab lab)
{
    private const string Bridge = "fabt-br";

    [SkippableFact]
    [Trait("Debian", "quick")]
    public Task The_kernel_datapath_accepts_the_flows_and_groups_of_the_pipeline_document() => lab.RunAsync(() =>
    {
        // Other tests keep the document equal to the code.
        var lines = File.ReadAllLines(Path.Combine(LabCheckout.Root, "docs", "ovs-pipeline.md"));
        string[] groups = [.. lines.Where(line => line.StartsWith("group_id=", StringComparison.Ordinal))];
        string[] flows = [.. lines.Where(line => line.StartsWith("cookie=", StringComparison.Ordinal))];
        Assert.NotEmpty(groups);
        Assert.NotEmpty(flows);

        using var ovs = StartBridge();
        ovs.OfctlWithInput(string.Join('\n', groups), "-O", "OpenFlow15", "add-groups", Bridge, "-");
        Load(ovs, flows);
        return Task.CompletedTask;
    });

    [SkippableTheory]
    [InlineData("172.30.0.1", "172.30.0.2")]
    [InlineData("fd00:30::1", "fd00:30::2")]
    public Task The_kernel_datapath_accepts_the_flows_of_chains_and_of_either_underlay(string vtep, string peerVtep) => lab.RunAsync(() =>
    {
        var pod = new PodEndpoint { Port = new(11), Mac = MacAddress.Parse("0a:58:00:00:00:0b"), Addresses = [IpAddress.Parse("10.1.0.5")] };
        var peer = new Peer { Vteps = [IpAddress.Parse(peerVtep)], PodCidrs = [Cidr.Parse("10.1.0.64/26"), Cidr.Parse("fd01::100/120")] };
        var network = new NetworkParameters
        {
            VirtualMac = VirtualMac.Value,
            Vni = new Vni(4096),
            ConntrackZone = 2,
            ClusterCidrs = [Cidr.Parse("10.1.0.0/24"), Cidr.Parse("fd01::/64")],
            TunnelPort = new(1),
            OverlayUdpPort = 0,
            LocalVteps = [IpAddress.Parse(vtep)],
            SetsTunnelSource = true,
            TransitPods =
            [
                new("chain", "here", new NodeName("here"), pod.Mac, pod.Addresses[0], [Cidr.Parse("10.2.0.0/24")]),
                new("chain", "there", new NodeName("peer"), MacAddress.Parse("0a:58:00:00:00:46"), IpAddress.Parse("10.1.0.70"), [Cidr.Parse("10.3.0.0/24")]),
            ],
        };
        Flow[] flows =
        [
            .. PeerFlows.For(network, peer), .. TransitFlows.For(network), .. TransitFlows.ForPod(network, pod),
            .. TransitFlows.ForPeer(network, peer, new NodeName("peer")),
        ];

        using var ovs = StartBridge();
        Load(ovs, [.. flows.Select(flow => flow.ToString())]);
        return Task.CompletedTask;
    });

    [SkippableFact]
    public Task A_Service_with_a_group_of_groups_is_served() => lab.RunAsync(async () =>
    {
        var service = await Service.CreateAsync(lab, [lab.ServerOn(lab.First)]);
        // One group holds 520 endpoints. These have no pods.
        await using var more = await lab.Api.CreateAsync($$"""
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: many, namespace: default, labels: {kubernetes.io/service-name: {{service.Name}} } }
            addressType: IPv4
            endpoints: [{{string.Join(", ", Enumerable.Range(0, 600).Select(i => $"{{addresses: [10.244.{200 + (i / 200)}.{1 + (i % 200)}]}}"))}}]
            ports: [{name: udp, protocol: UDP, port: {{KernelLab.Port}} }]
            """);
        await Expect.EventuallyAsync("the bridge has a group of groups",
            () => Task.FromResult(lab.First.Ovs.Ofctl("-O", "OpenFlow15", "dump-groups", EndToEndNode.BridgeName).Contains("actions=group:", StringComparison.Ordinal)),
            has => has);

        await Expect.EventuallyAsync("a packet is translated to one of the endpoints", () =>
        {
            LabTraffic.Send(lab.ClientOn(lab.First).Namespace, [0], service.ClusterIp(v6: false), Service.Port);
            return string.Join('\n', lab.First.Ovs.Appctl("dpctl/dump-conntrack").Split('\n')
                .Where(entry => entry.Contains($"dst={service.ClusterIp(v6: false)},", StringComparison.Ordinal)));
        }, entries => entries.Contains("reply=(src=10.244.20", StringComparison.Ordinal));
    });

    private static ScratchOvs StartBridge()
    {
        var ovs = ScratchOvs.Start(datapath: LabDatapath.Kernel);
        ovs.AddBridge(Bridge);
        return ovs;
    }

    /// <summary>ovs-ofctl fails, and names the flow, if the bridge refuses one.</summary>
    private static void Load(ScratchOvs ovs, string[] flows)
    {
        ovs.OfctlWithInput(string.Join('\n', flows), "-O", "OpenFlow15", "--bundle", "add-flows", Bridge, "-");
        Assert.Contains("actions=", ovs.Ofctl("-O", "OpenFlow15", "dump-flows", Bridge), StringComparison.Ordinal);
    }
}
