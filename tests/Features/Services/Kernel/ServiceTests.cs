namespace Fabric.Kernel;

/// <summary>Services and LoadBalancer IPs, on a node with Fabric's own proxy and on one with kube-proxy.</summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "services")]
public sealed class ServiceTests(KernelLab lab)
{
    private const int Port = Service.Port;

    [SkippableTheory]
    [MemberData(nameof(Cases.ProxiesAndFamilies), MemberType = typeof(Cases))]
    [Trait("Debian", "quick")]
    public Task Pods_the_node_and_outside_clients_reach_local_and_remote_endpoints(ServiceProxy proxy, bool v6) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(proxy);
        var client = lab.ClientOn(node);
        foreach (var server in lab.Nodes.Select(lab.ServerOn))
        {
            var service = await lab.ServiceOfAsync(server);
            var name = KernelLab.ServerName(server.Node);
            await Expect.AnswerAsync($"{name} {client.Ip(v6)}", client.Namespace, service.ClusterIp(v6), Port);
            await Expect.AnswerAsync(name, node.Namespace, service.ClusterIp(v6), Port);
            foreach (var from in (LabNamespace[])[lab.Outside, client.Namespace])
                await Expect.AnswerAsync(name, from, node.Ip(v6), service.NodePort);
            if (proxy == ServiceProxy.Fabric && !v6)
                await Expect.AnswerAsync(name, node.Namespace, "127.0.0.1", service.NodePort, Protocol.Tcp, Protocol.Udp);
            if (server.Node == node)
                await Expect.AnswerAsync(name, server.Namespace, service.ClusterIp(v6), Port);

            await Expect.RefusalAsync(client.Namespace, service.ClusterIp(v6), Service.SparePort, Protocol.Tcp, Protocol.Udp);
            using var connection = await Connection.OpenAsync(Protocol.Tcp, client.Namespace, server.Namespace, server.Ip(v6), service.ClusterIp(v6));
            await Expect.EchoAsync(connection, 200_000);
        }
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.ProxiesAndFamilies), MemberType = typeof(Cases))]
    public Task Fragmented_datagrams_pass_through_a_ClusterIP(ServiceProxy proxy, bool v6) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(proxy);
        foreach (var server in lab.Nodes.Select(lab.ServerOn))
        {
            var service = await lab.ServiceOfAsync(server);
            foreach (var client in (LabNamespace[])[lab.ClientOn(node).Namespace, node.Namespace])
            {
                await Expect.AnswerAsync(KernelLab.ServerName(server.Node), client, service.ClusterIp(v6), Port, Protocol.Udp);
                using var connection = await Connection.OpenAsync(Protocol.Udp, client, server.Namespace, server.Ip(v6), service.ClusterIp(v6));
                await Expect.EchoAsync(connection, 5_000);
            }
        }
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task A_Service_without_endpoints_refuses_all_protocols(bool v6) => lab.RunAsync(async () =>
    {
        var service = await Service.CreateAsync(lab, [], "NodePort");

        await Expect.RefusalAsync(lab.ClientOn(lab.First).Namespace, service.ClusterIp(v6), Port);
        await Expect.RefusalAsync(lab.First.Namespace, service.ClusterIp(v6), Port);
        await Expect.RefusalAsync(lab.Outside, lab.First.Ip(v6), service.NodePort);
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task Connections_spread_over_the_endpoints(bool v6) => lab.RunAsync(async () =>
    {
        var service = await Service.CreateAsync(lab, [.. lab.Nodes.Select(lab.ServerOn)]);

        foreach (var node in lab.Nodes)
            await Expect.AnswerAsync(KernelLab.ServerName(node), lab.ClientOn(lab.First).Namespace, service.ClusterIp(v6), Port);
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task Session_affinity_holds_from_a_clients_first_connection(bool v6) => lab.RunAsync(async () =>
    {
        Pod[] endpoints = [lab.ServerOn(lab.First), lab.ServerOn(lab.Second), lab.ClientOn(lab.Second)];
        var client = lab.ClientOn(lab.First);
        foreach (var endpoint in endpoints)
            await Expect.AnswerAsync(endpoint == endpoints[2] ? "client" : KernelLab.ServerName(endpoint.Node), client.Namespace, endpoint.Ip(v6), KernelLab.Port);

        for (var round = 0; round < 4; round++)
        {
            var service = await Service.CreateAsync(lab, endpoints, spec: "sessionAffinity: ClientIP,");
            // Another client finds out that the Service is served, so that the first connection below is the client's first.
            await Expect.EventuallyAsync(
                "the Service answers", () => Sockets.AskAsync(lab.First.Namespace, Protocol.Tcp, service.ClusterIp(v6), Port, Expect.PacketTimeout), IsAnswer);

            // In every other round, the first connections begin together.
            List<string> answers = [.. await Task.WhenAll(Enumerable.Range(0, round % 2 * 8).Select(_ => AskAsync()))];
            for (var i = 0; i < 8; i++)
                answers.Add(await AskAsync());

            Assert.True(IsAnswer(answers[0]) && answers.Distinct().Count() == 1, string.Join(", ", answers));

            Task<string> AskAsync() => Sockets.AskAsync(client.Namespace, Protocol.Tcp, service.ClusterIp(v6), Port, Expect.Deadline);
        }

        static bool IsAnswer(string answer) => answer.Contains(' ', StringComparison.Ordinal);
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.ProxiesAndFamilies), MemberType = typeof(Cases))]
    [Trait("Debian", "quick")]
    public Task A_LoadBalancer_IP_is_announced_and_keeps_the_clients_address(ServiceProxy proxy, bool v6) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(proxy);
        // Only a node with an endpoint announces the address of such a Service.
        var service = await Service.CreateAsync(lab, [lab.ServerOn(node)], "LoadBalancer", "externalTrafficPolicy: Local,");

        await Expect.AnswerAsync($"{KernelLab.ServerName(node)} {Addresses.Outside(v6)}", lab.Outside, service.LoadBalancerIp(v6), Port);
        await Expect.AnswerAsync(KernelLab.ServerName(node), lab.ClientOn(node).Namespace, service.LoadBalancerIp(v6), Port);
    });
}
