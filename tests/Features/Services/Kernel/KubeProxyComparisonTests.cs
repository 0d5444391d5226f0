using System.Net.Sockets;

namespace Fabric.Kernel;

/// <summary>
/// Sends one matrix of Services, clients and packets through the node with Fabric's proxy and through the node with the real kube-proxy. The nodes mirror each
/// other, so the results must be equal, but for the differences that docs/reference/service-behavior.md lists.
/// </summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class KubeProxyComparisonTests(KernelLab lab)
{
    private const int Fragmented = 3000, Attempts = 3, AtOnce = 7;

    private const string LoadBalancerIp = "LoadBalancer IP";

    /// <param name="endpoints">Pods, or with <c>-host</c> servers on a node's own network.</param>
    /// <param name="admitted">The one client that <c>loadBalancerSourceRanges</c> admits.</param>
    [SkippableTheory]
    [InlineData("local", "Cluster")]
    [InlineData("remote", "Cluster")]
    [InlineData("local remote", "Cluster")]
    [InlineData("", "Cluster")]
    [InlineData("local remote", "Local")]
    [InlineData("remote", "Local")]
    [InlineData("", "Local")]
    [InlineData("local-host remote-host", "Cluster")]
    [InlineData("local-host", "Local")]
    [InlineData("local-host remote-host", "Local")]
    [InlineData("local remote", "Cluster", true)]
    [InlineData("remote", "Cluster", false, "pod")]
    [InlineData("remote", "Cluster", false, "node")]
    [InlineData("remote", "Cluster", false, "outside")]
    public Task Clients_get_the_same_endpoints_shares_source_addresses_and_refusals(
        string endpoints, string policy, bool affinity = false, string? admitted = null) => lab.RunAsync(async () =>
    {
        var row = new Row(endpoints, policy, affinity, admitted);
        var (fabric, reference) = (await ProbesAsync(ServiceProxy.Fabric, row), await ProbesAsync(ServiceProxy.KubeProxy, row));

        // A busy machine may lose a packet, so what differs is sent again.
        var open = fabric.Zip(reference).ToList();
        var differences = new List<string>();
        for (var attempt = 0; attempt < Attempts && open.Count > 0; attempt++)
        {
            differences.Clear();
            foreach (var batch in open.Chunk(AtOnce).ToList())
            {
                foreach (var (pair, results) in await Task.WhenAll(batch.Select(async p => (p, await Task.WhenAll(p.First.SendAsync(), p.Second.SendAsync())))))
                {
                    if (results[0] == WithDifferences(pair.First, results[1], row))
                        open.Remove(pair);
                    else
                        differences.Add($"{pair.First}: Fabric '{results[0]}', kube-proxy '{results[1]}'");
                }
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    });

    /// <summary>What Fabric is to do where kube-proxy has this result.</summary>
    private static string WithDifferences(ServiceProbe probe, string result, Row row) => probe switch
    {
        // A rule in the node's output chain makes sending fail, whether it drops or rejects.
        { Client: "node", Protocol: Protocol.Udp } when result == nameof(SocketError.AccessDenied) =>
            (probe.Target, row) is ("ClusterIP", { Endpoints: "remote", Policy: "Local" }) or (LoadBalancerIp, { Admitted: not (null or "node") })
                ? nameof(SocketError.TimedOut) : nameof(SocketError.ConnectionRefused),
        // The answer of a server on the node's own network has to pass the bridge, if the request did.
        { Client: not "pod" } when row.Endpoints.StartsWith("local-host", StringComparison.Ordinal) && (row.Policy == "Cluster" || probe.Client == "node")
            => result.Replace("local sees client", "local sees bridge", StringComparison.Ordinal),
        // A pod keeps its address.
        { Client: "pod" } => result.Replace("sees gateway", "sees client", StringComparison.Ordinal),
        _ => result,
    };

    private async Task<List<ServiceProbe>> ProbesAsync(ServiceProxy proxy, Row row)
    {
        var node = lab.NodeOf(proxy);
        var pod = proxy == ServiceProxy.KubeProxy ? await lab.KubeProxyClientAsync() : lab.ClientOn(node);
        (string Name, LabNamespace At, Func<bool, string> Ip)[] clients =
            [("pod", pod.Namespace, pod.Ip), ("node", node.Namespace, node.Ip), ("outside", lab.Outside, Addresses.Outside)];
        ServiceBackend[] backends = [.. row.Endpoints.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(place => Backend(node, place))];
        var ranges = clients.Where(c => c.Name == row.Admitted).Select(c => $"loadBalancerSourceRanges: [{c.Ip(false)}/32, '{c.Ip(true)}/128'],");
        var service = await Service.CreateRoutedAsync(lab, node, backends, $"externalTrafficPolicy: {row.Policy}, internalTrafficPolicy: {row.Policy}, "
            + $"sessionAffinity: {(row.Affinity ? "ClientIP" : "None")}, {ranges.SingleOrDefault()}");
        // Without this, two timeouts would agree before either proxy knows the Service. It is served after the one above.
        var later = await Service.CreateAsync(lab, [lab.ServerOn(node)]);
        foreach (var v6 in (bool[])[false, true])
            await Expect.AnswerAsync(KernelLab.ServerName(node), pod.Namespace, later.ClusterIp(v6), Service.Port, Protocol.Tcp);

        return
        [
            .. from v6 in (bool[])[false, true]
            from client in clients
            from target in new (string Name, string Address, int Port)[]
            {
                ("ClusterIP", service.ClusterIp(v6), Service.Port), ("unknown port", service.ClusterIp(v6), 99),
                ("node port", node.Ip(v6), service.NodePort), (LoadBalancerIp, service.RoutedIp(v6), Service.Port),
            }
            where client.Name != "outside" || target.Name is "node port" or LoadBalancerIp
            from packet in new (Protocol Protocol, int Bytes)[] { (Protocol.Tcp, 1), (Protocol.Udp, 1), (Protocol.Udp, Fragmented) }
            select new ServiceProbe(node, client.Name, client.At, client.Ip(v6), target.Name, target.Address, target.Port, packet.Protocol, packet.Bytes)
            {
                Times = backends.Length > 1 && target.Name != "unknown port" ? ServiceProbe.Many : 1, HasAffinity = row.Affinity,
            },
        ];
    }

    private ServiceBackend Backend(EndToEndNode node, string place)
    {
        var at = place.StartsWith("local", StringComparison.Ordinal) ? node : lab.PeerOf(node);
        return place.EndsWith("-host", StringComparison.Ordinal) ? ServiceBackend.OnHost(at) : ServiceBackend.Of(lab.ServerOn(at));
    }

    private sealed record Row(string Endpoints, string Policy, bool Affinity, string? Admitted);
}
