using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guides' examples, word for word, with real kubelets and the shipped image. Each test then checks what its page promises.</summary>
[Collection(nameof(GuideLab))]
[Trait("Tier", "all")]
public sealed class GuideExampleTests(GuideLab lab)
{
    private const int Port = 80;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task A_Service_gets_an_external_IP() => lab.TestAsync(async () =>
    {
        lab.Manual.Run("guides/load-balancer.md", "Give a Service an external IP");

        using var server = LabTraffic.Serve((await lab.RunningAsync("shop-"))[0].Network!, Port, "shop");
        await AnswersAsync(lab.Underlay.Namespace, "192.0.2.65", "shop ");
    });

    [SkippableFact]
    public Task A_policy_isolates_a_pod_and_the_history_says_since_when() => lab.TestAsync(async () =>
    {
        lab.Manual.Run("guides/network-policies.md", "Isolate a pod");

        var (web, db) = ((await lab.RunningAsync("web"))[0], (await lab.RunningAsync("db"))[0]);
        using var server = LabTraffic.Serve(db.Network!, Port, "db");
        Assert.Null(await LabTraffic.AskAsync(web.Network!, $"{db.Addresses[0]}", Port));
        lab.Manual.Run("guides/why.md", "A policy denies it");
        Assert.Contains("attachment requested", lab.Manual.Run("operate/history.md", "Share a journal"), StringComparison.Ordinal);

        lab.Manual.Run("guides/network-policies.md", "Log dropped packets");
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(web.Network!, $"{db.Addresses[0]}", Port) is null
            && lab.Manual.Shell("kubectl logs -n fabric-system --all-pods --tail=-1 daemonset/fabric-node")
                .Contains("dropped tcp/80 from pod default/web to pod default/db", StringComparison.Ordinal), "the drop is logged", Long);
        lab.Manual.Shell("kubectl label pod web app=api --overwrite");
        await AnswersAsync(web.Network!, $"{db.Addresses[0]}", "db ");

        lab.Manual.Shell("sed -i s/app:.api/app:\\ other/ policy.yaml");
        Assert.Contains("1 connection would break", lab.Manual.Shell("kubectl fabric what-if -f policy.yaml || [ $? = 4 ]"), StringComparison.Ordinal);

        lab.Manual.Run("guides/network-policies.md", "Allow the API server, nodes or the outside");
        lab.Manual.Shell("kubectl delete -f operator.yaml");
    });

    [SkippableFact]
    public Task A_policy_allows_a_domain_name() => lab.TestAsync(async () =>
    {
        const string Guide = "guides/domain-names.md", ClusterDns = "10.96.0.10";
        var outside = System.Net.IPAddress.Parse(ServiceLab.Outside);
        using var resolver = new ScriptedDns(lab.Underlay.Namespace, outside, query => DnsWire.Answer(query, DnsWire.Address(null, outside, 300)));
        using var server = LabTraffic.Serve(lab.Underlay.Namespace, 443, "api");
        LabCoreDns.AddService(lab.Cluster, ServiceLab.Outside);

        lab.Manual.Run(Guide, "Allow a name");

        var pod = (await lab.RunningAsync("billing"))[0].Network!;
        Assert.Null(await LabTraffic.AskAsync(pod, ServiceLab.Outside, 443));
        await LabDns.ResolveAsync(pod, ClusterDns, "api.example.org", v6: false);
        await AnswersAsync(pod, ServiceLab.Outside, "api ", 443);
        lab.Manual.Run(Guide, "See what was resolved");
        await LabWait.UntilAsync(() => Task.FromResult(lab.Manual.Shell("kubectl get nodenetworks -o yaml")
            .Contains($"DNS answers are trusted if they come from {ClusterDns}", StringComparison.Ordinal)), "the condition that fabric check reads is there",
            Long);
        lab.Manual.Shell("kubectl delete -f names.yaml && kubectl delete -n kube-system service/kube-dns");
    });

    [SkippableFact]
    public Task Recorded_traffic_becomes_a_policy() => lab.TestAsync(async () =>
    {
        const string Guide = "guides/flow-records.md";
        lab.Manual.Run(Guide, "Start two pods");
        var (cart, stock) = ((await lab.RunningAsync("cart"))[0], (await lab.RunningAsync("stock"))[0]);
        using var server = LabTraffic.Serve(stock.Network!, Port, "stock");
        await AnswersAsync(cart.Network!, $"{stock.Addresses[0]}", "stock ");

        lab.Manual.Run(Guide, "See the traffic");
        lab.Manual.Run(Guide, "Suggest policies");
        Assert.Contains("stock-observed", lab.Manual.Shell("kubectl get networkpolicies -n store"), StringComparison.Ordinal);

        using var collector = new TlsCollector(lab.Underlay, "192.0.2.11", 4318, Path.Combine(lab.Cluster.Folder, "collector"));
        lab.Manual.Shell($"cp {collector.CaFile} ca.crt");
        lab.Manual.Run("reference/flow-records.md", "Credentials and certificates");
        var request = collector.ReceiveAsync();
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(cart.Network!, $"{stock.Addresses[0]}", Port) is not null && request.IsCompleted,
            "an agent exports over TLS", Long);
        Assert.Contains("Authorization: Bearer TOKEN", await request);
    });

    [SkippableFact]
    public Task Pods_of_a_virtual_network_reach_only_each_other() => lab.TestAsync(async () =>
    {
        lab.Manual.Run("guides/virtual-networks.md", "Create a network");

        var pods = await lab.RunningAsync("blue-", 2);
        using var server = LabTraffic.Serve(pods[1].Network!, Port, "blue");
        Assert.Equal(2, pods[1].Addresses.Count);
        foreach (var address in pods[1].Addresses)
            await AnswersAsync(pods[0].Network!, $"{address}", "blue ");
        using var outside = LabTraffic.Serve(lab.Underlay.Namespace, Port, "outside");
        Assert.Null(await LabTraffic.AskAsync(pods[0].Network!, ServiceLab.Outside, Port));
    });

    [SkippableFact]
    public Task A_pod_gets_a_second_interface_on_a_VLAN() => lab.TestAsync(async () =>
    {
        using var lan = new ProviderLan();
        foreach (var node in lab.Nodes)
            lan.Connect((LabNode)node, "eth1");
        var machine = lan.AddMachine(100, "172.16.33.2/24");

        lab.Manual.Run("guides/secondary-interfaces.md", "Attach a pod to a VLAN");

        using var server = LabTraffic.Serve((await lab.RunningAsync("storage"))[0].Network!, Port, "storage");
        await AnswersAsync(machine, "172.16.33.20", "storage 172.16.33.2");
        lab.Manual.Shell(@"kubectl wait pod/storage --for=jsonpath='{.metadata.annotations.k8s\.v1\.cni\.cncf\.io/network-status}'");
    });

    [SkippableFact]
    public Task The_documented_Role_is_enough_for_kubectl_fabric() => lab.TestAsync(() =>
    {
        Assert.Contains(lab.Nodes[1].Name, lab.Manual.Run("operate/security.md", "Users"), StringComparison.Ordinal);
        Assert.Throws<LabException>(() => lab.Manual.Shell("kubectl fabric --as bob members"));
        return Task.CompletedTask;
    });

    [SkippableFact]
    public Task The_monitoring_commands_show_all_nodes() => lab.TestAsync(() =>
    {
        var output = lab.Manual.Run("operate/monitoring.md", "Check the cluster");
        Assert.All(lab.Nodes, node => Assert.Contains($"{node.Name}, uid", output, StringComparison.Ordinal));
        return Task.CompletedTask;
    });

    private static Task AnswersAsync(LabNamespace client, string address, string answer, int port = Port) => LabWait.UntilAsync(
        async () => (await LabTraffic.AskAsync(client, address, port))?.StartsWith(answer, StringComparison.Ordinal) == true, $"{address} answers '{answer}'", Long);
}
