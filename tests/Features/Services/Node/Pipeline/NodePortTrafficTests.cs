using System.Net;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Pods of node 1 at the node ports and host ports of both nodes. No host translates these ports, so only the pods' bridge can.</summary>
[Trait("Feature", "services")]
public sealed class NodePortTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>
{
    private const int NodePort = 30200, HostPortNumber = 8200, Fragmented = 4000;

    private PlannedServices Node1 => new(lab.Node1, lab.Node2);

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pod_keeps_its_address_at_the_node_port_of_any_node(bool v6)
    {
        NeedsLab();
        using var server = LabTraffic.ServeDatagrams(lab.Pod2A.Namespace, v6 ? IPAddress.IPv6Any : IPAddress.Any, 8080, "2A");
        var tcp = Frontend(v6, Endpoint(lab.Pod2A, v6));
        await Node1.ApplyAsync([tcp, tcp with { Id = 2, Protocol = PortRange.Udp }], lab.Pod1A);

        foreach (var address in new[] { lab.Node1, lab.Node2 }.Select(node => PlannedServices.AddressOf(node, v6)))
        {
            Assert.Equal($"2A {lab.Pod1A.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, address, NodePort));
            Assert.Equal($"2A {lab.Pod1A.Address(v6)}", await LabTraffic.AskDatagramAsync(lab.Pod1A.Namespace, address, NodePort, bytes: Fragmented));
            Assert.StartsWith("host", await LabTraffic.AskAsync(lab.Pod1A.Namespace, address, 9090), StringComparison.Ordinal);
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "release")]
    public async Task With_the_policy_Local_a_pod_gets_the_endpoints_of_the_peer_that_it_dials_or_nothing(bool v6)
    {
        NeedsLab();
        using var second = LabTraffic.Serve(lab.Pod2A.Namespace, 8081, "2B");
        var (peer, local) = (PlannedServices.AddressOf(lab.Node2, v6), Endpoint(lab.Pod1B, v6) with { Use = EndpointUse.Cluster | EndpointUse.Local });
        var frontend = Frontend(v6, local) with { ExternalPolicy = TrafficPolicy.Local };
        await Node1.ApplyAsync([frontend], lab.Pod1A);
        Assert.Null(await LabTraffic.AskAsync(lab.Pod1A.Namespace, peer, NodePort, within: TimeSpan.FromSeconds(1)));
        Assert.Equal($"1B {lab.Pod1A.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, PlannedServices.AddressOf(lab.Node1, v6), NodePort));

        var remote = Endpoint(lab.Pod2A, v6);
        await Node1.ApplyAsync([frontend with { Endpoints = [local, remote], HintedAway = [remote with { Port = 8081 }] }], lab.Pod1A);
        var answers = new SortedSet<string?>(StringComparer.Ordinal);
        for (var i = 0; i < 40; i++)
            answers.Add(await LabTraffic.AskAsync(lab.Pod1A.Namespace, peer, NodePort));
        Assert.Equal([$"2A {lab.Pod1A.Address(v6)}", $"2B {lab.Pod1A.Address(v6)}"], answers);
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_host_port_leads_to_the_pod_of_the_node_that_was_dialled(bool v6)
    {
        NeedsLab();
        using var server = LabTraffic.ServeDatagrams(lab.Pod2A.Namespace, v6 ? IPAddress.IPv6Any : IPAddress.Any, 8080, "2A");
        var (own, peer, client) = (PlannedServices.AddressOf(lab.Node1, v6), PlannedServices.AddressOf(lab.Node2, v6), lab.Pod1A);
        await (Node1 with { HostPorts = [To(lab.Pod1B, "tcp")], PeerHostPorts = [To(lab.Pod2A, "tcp"), To(lab.Pod2A, "udp"), To(lab.Pod2A, "quic")] })
            .ApplyAsync([], lab.Pod1A, lab.Pod1B);

        Assert.Equal($"1B {client.Address(v6)}", await LabTraffic.AskAsync(client.Namespace, own, HostPortNumber));
        Assert.Equal($"2A {client.Address(v6)}", await LabTraffic.AskAsync(client.Namespace, peer, HostPortNumber));
        Assert.Equal($"2A {client.Address(v6)}", await LabTraffic.AskDatagramAsync(client.Namespace, peer, HostPortNumber, bytes: Fragmented));
        Assert.Equal(v6 ? "1B 100::2" : "1B 169.254.1.2", await LabTraffic.AskAsync(lab.Pod1B.Namespace, own, HostPortNumber));

        PodHostPort To(PipelinePod pod, string protocol) => new(new HostPort(HostPortNumber, 8080, protocol, null), IpAddress.Parse(pod.Address(v6)));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pod_reaches_no_Service_at_a_portal_or_at_a_peers_gateway(bool v6)
    {
        NeedsLab();
        var frontend = Frontend(v6, Endpoint(lab.Pod2A, v6));
        var gateway = $"{lab.Node2.Parameters.Gateway!.PodCidrs.Single(cidr => cidr.IsV6 == v6).At(1)}";
        HostServices.RouteToBridge(lab.Node1);
        await (Node1 with { Scope = ServiceScope.All }).ApplyAsync([frontend], lab.Pod1A);
        await new PlannedServices(lab.Node2, lab.Node1).ApplyAsync([]);
        lab.Node2.Namespace.Run(["nft", "-f", "-"], null, $$"""
            table inet proxy { chain in { type nat hook prerouting priority dstnat; tcp dport {{NodePort}} redirect to 9090; }; }
            """);

        try
        {
            Assert.Null(await LabTraffic.AskAsync(lab.Pod1A.Namespace, $"{frontend.Portal().Address}", frontend.Portal().Port, within: TimeSpan.FromSeconds(1)));
            Assert.Null(await LabTraffic.AskAsync(lab.Pod1A.Namespace, gateway, NodePort, within: TimeSpan.FromSeconds(1)));
            Assert.StartsWith("host2", await LabTraffic.AskAsync(lab.Pod1A.Namespace, gateway, 9090), StringComparison.Ordinal);
        }
        finally
        {
            lab.Node2.Namespace.Run("nft", "delete", "table", "inet", "proxy");
        }
    }

    private static ServiceEndpoint Endpoint(PipelinePod pod, bool v6) => new(IpAddress.Parse(pod.Address(v6)), 8080);

    private static ServiceFrontend Frontend(bool v6, ServiceEndpoint endpoint) =>
        new(1, "shop", "web", "", PortRange.Tcp, 80, [ServiceAddress.Parse(v6 ? "fd00:10:96::99" : "10.96.0.99")], NodePort, [endpoint]);

    private static void NeedsLab() => Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
}
