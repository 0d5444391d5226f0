namespace Fabric.Kernel;

/// <summary>Network policies, whose connections are in the conntrack table that the host shares.</summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "policies")]
public sealed class PolicyTests(KernelLab lab)
{
    private const int Port = KernelLab.Port;

    private static readonly bool[] s_families = [false, true];

    [SkippableFact]
    [Trait("Debian", "quick")]
    public Task An_ingress_policy_admits_only_its_peers_and_ports() => lab.RunAsync(async () =>
    {
        var (server, name) = (lab.ServerOn(lab.First), KernelLab.ServerName(lab.First));
        var stranger = lab.ServerOn(lab.Second);
        await InBothFamiliesAsync(v6 => Expect.AnswerAsync(name, stranger.Namespace, server.Ip(v6), Port));

        await using var policy = await CreateAsync("server",
            "ingress: [{from: [{podSelector: {matchLabels: {app: client}}}], ports: [{protocol: TCP, port: 8080}, {protocol: SCTP, port: 8000, endPort: 8090}]}]");

        await InBothFamiliesAsync(v6 => Expect.DropAsync(stranger.Namespace, server.Ip(v6), Port));
        await InBothFamiliesAsync(v6 => Task.WhenAll(lab.Nodes.Select(lab.ClientOn).Select(async client =>
        {
            await Expect.AnswerAsync(name, client.Namespace, server.Ip(v6), Port, Protocol.Tcp, Protocol.Sctp);
            await Expect.DropAsync(client.Namespace, server.Ip(v6), Port, Protocol.Udp);
        })));
        await InBothFamiliesAsync(v6 => Expect.AnswerAsync(name, lab.First.Namespace, server.Ip(v6), Port));
    });

    [SkippableTheory]
    [InlineData(ServiceProxy.Fabric)]
    [InlineData(ServiceProxy.KubeProxy)]
    public Task An_egress_policy_applies_to_a_Services_endpoint_and_ends_forbidden_connections(ServiceProxy proxy) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(proxy);
        var (client, peer) = (lab.ClientOn(node), lab.PeerOf(node));
        var allowed = await lab.ServiceOfAsync(lab.ServerOn(peer));
        var forbidden = await lab.ServiceOfAsync(lab.ClientOn(peer));
        await InBothFamiliesAsync(v6 => Expect.AnswerAsync("client", client.Namespace, forbidden.ClusterIp(v6), Service.Port));
        using var established = await Connection.OpenAsync(Protocol.Udp, client.Namespace, lab.Outside, Addresses.Outside(v6: false));
        await Expect.EchoAsync(established, 100);

        await using var policy = await CreateAsync("client", "policyTypes: [Egress], egress: [{to: [{podSelector: {matchLabels: {app: server}}}]}]");

        await Expect.EventuallyAsync("the established connection ends", () => established.EchoAsync(100), fault => fault is not null);
        await InBothFamiliesAsync(v6 => Task.WhenAll(
            Expect.DropAsync(client.Namespace, forbidden.ClusterIp(v6), Service.Port), Expect.DropAsync(client.Namespace, Addresses.Outside(v6), Port)));
        await InBothFamiliesAsync(v6 => Expect.AnswerAsync(KernelLab.ServerName(peer), client.Namespace, allowed.ClusterIp(v6), Service.Port));
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task An_isolated_pod_gets_the_answers_of_a_UDP_Service_while_kube_proxy_syncs(bool v6) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(ServiceProxy.KubeProxy);
        var (client, server) = (lab.ClientOn(node), lab.ServerOn(node));
        var service = await lab.ServiceOfAsync(server);
        await Expect.AnswerAsync("client", server.Namespace, client.Ip(v6), Port, Protocol.Udp);
        await using var policy = await CreateAsync("client", "policyTypes: [Ingress]");
        await Expect.DropAsync(server.Namespace, client.Ip(v6), Port, Protocol.Udp);
        await Expect.AnswerAsync(KernelLab.ServerName(node), client.Namespace, service.ClusterIp(v6), Service.Port, Protocol.Udp);
        using var connection = await Connection.OpenAsync(Protocol.Udp, client.Namespace, server.Namespace, server.Ip(v6), service.ClusterIp(v6));
        await Expect.EchoAsync(connection, 100);

        var fault = await connection.EchoAsync(100, beforeAnswer: async () =>
        {
            // kube-proxy deletes conntrack entries at the end of a sync. Once the second sync has an effect, the first has ended.
            for (var sync = 0; sync < 2; sync++)
            {
                var unrelated = await Service.CreateAsync(lab, [server]);
                await Expect.AnswerAsync(KernelLab.ServerName(node), node.Namespace, unrelated.ClusterIp(v6), Service.Port, Protocol.Tcp);
            }
        });

        Assert.Null(fault);
    });

    [SkippableFact]
    public Task An_isolated_pods_TCP_connections_survive_a_flush_of_the_hosts_conntrack_table() => lab.RunAsync(async () =>
    {
        var (client, server) = (lab.ClientOn(lab.Second), lab.ServerOn(lab.First));
        await using var policy = await CreateAsync("server", "ingress: [{from: [{podSelector: {matchLabels: {app: client}}}]}]");
        await Expect.DropAsync(lab.ServerOn(lab.Second).Namespace, server.Address, Port, Protocol.Tcp);
        using var v4 = await Connection.OpenAsync(Protocol.Tcp, client.Namespace, server.Namespace, server.Address);
        using var v6 = await Connection.OpenAsync(Protocol.Tcp, client.Namespace, server.Namespace, server.AddressV6);

        lab.First.Ovs.Appctl("dpctl/flush-conntrack");

        await Task.WhenAll(Expect.EchoAsync(v4, 100), Expect.EchoAsync(v6, 100));
    });

    private static Task InBothFamiliesAsync(Func<bool, Task> check) => Task.WhenAll(s_families.Select(check));

    private Task<ApiObject> CreateAsync(string app, string rules) => lab.Api.CreateAsync($$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: {{app}}, namespace: default}
        spec: {podSelector: {matchLabels: {app: {{app}} } }, {{rules}} }
        """);
}
