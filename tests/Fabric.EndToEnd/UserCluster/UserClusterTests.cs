using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What users run: kubelets, containerd and the shipped image on the kernel datapath, set up by the manual's commands alone.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class UserClusterTests(UserClusterLab lab) : IClassFixture<UserClusterLab>, IDisposable
{
    private const int Port = 8080, ClosedPort = 9, FragmentedBytes = 4_000;

    /// <summary>For a dual-stack node, as in docs/reference/encryption.md.</summary>
    private const int EncryptedMtu = 1338;

    /// <summary>The first address of the pool in docs/guides/bgp.md.</summary>
    private const string LoadBalancerIp = "198.51.100.1";

    private static readonly string[] s_clusterIps = ["10.96.0.80", "fd00:96::80"];

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    private readonly List<IDisposable> _servers = [];
    private Manual _manual = null!;
    private LabNamespace _client = null!;
    private LabSandbox _server = null!;

    /// <summary>One test, because each part needs the cluster as the one before leaves it, and the same traffic runs through all of them.</summary>
    [SkippableFact]
    public Task The_README_installs_Fabric_and_the_guides_switch_on_its_features_under_traffic() => lab.TestAsync(async () =>
    {
        Assert.True(File.Exists("/sys/fs/cgroup/cgroup.controllers"), "the machine has cgroup v2");
        _manual = new Manual(lab.Cluster);
        using var dns = lab.Prepare();
        MustHavePassed(_manual.Run("../README.md", "Install on a cluster"), "kernel-modules", "across-nodes", "fragments", "services", "dns", "policies");
        Assert.All(lab.Nodes.Cast<LabNode>(), node => Assert.Contains("system@ovs-system", node.Ovs.Appctl("dpif/show"), StringComparison.Ordinal));

        var pods = await lab.PodsAsync("client", "web");
        (_client, _server) = (pods[0].Network!, pods[3]);
        Assert.Equal(2, _server.Addresses.Count);
        foreach (var pod in (LabSandbox[])[pods[1], _server])
        {
            _servers.Add(LabTraffic.Serve(pod.Network!, Port, "web"));
            _servers.AddRange(pod.Addresses.Select(address => LabTraffic.ServeDatagrams(pod.Network!, IPAddress.Parse(address), Port, "web")));
        }
        ApplyService();
        await MustCarryEverythingAsync();

        using var traffic = await StartTrafficAsync();
        _manual.Run("guides/encryption.md", "Switch it on");
        LabWait.Until(() => _client.Ip("link", "show", "eth0").Contains($" mtu {EncryptedMtu} ", StringComparison.Ordinal),
            "a running pod has the smaller MTU", s_timeout);
        using var encrypted = await StartTrafficAsync();
        await MustCarryEverythingAsync();

        using var router = new LabBird(lab.Underlay.Namespace, UserClusterLab.RouterAddress, string.Concat(lab.Nodes.Cast<LabNode>().Select(node =>
            LabBird.Session(node.Name, $"local as 64512; neighbor 192.0.2.{node.Index} as 65001;", "ipv4"))));
        _manual.Run("guides/bgp.md", "Advertise LoadBalancer IPs");
        using var shop = LabTraffic.Serve((await lab.RunningAsync("shop-")).Single().Network!, 80, "shop");
        await MustServeTheRouterAsync(router);
        await MustSurviveAnEtcdRestoreAsync(router);

        _manual.Run("guides/services.md", "Remove kube-proxy");
        // Only now, so that the installation has had to detect the pod CIDRs from kube-proxy's ConfigMap.
        LabKubeadm.UploadConfiguration(lab.Cluster, LabKubernetes.DualStackPodCidrs);
        _manual.Run("guides/services.md", "Delete kube-proxy");
        Assert.All(lab.Nodes, node => Assert.DoesNotContain("kube-proxy", node.Namespace.Run("nft", "list", "tables"), StringComparison.Ordinal));
        await MustCarryEverythingAsync();
        await MustServeTheRouterAsync(router);
        MustHavePassed(_manual.Shell("fabric check"), "encryption", "bgp", "full-mtu", "fragments", "services", "dns", "policies");

        await traffic.MustHaveLostNothingAsync();
        Assert.True(traffic.IsMarkerSeen);
        await encrypted.MustHaveLostNothingAsync();
        encrypted.MustHaveLeakedNothing();

        MustRecoverFromARecreatedRunDirectory((LabNode)lab.Nodes[0], lab.Kubelets[0]);
        await MustCarryEverythingAsync();
        _manual.Run("guides/services.md", "Roll back to kube-proxy");
        Assert.All(lab.Nodes, node => Assert.Contains("kube-proxy", node.Namespace.Run("nft", "list", "tables"), StringComparison.Ordinal));
        await MustCarryEverythingAsync();
        MustVerifyInsideOfPods();
    });

    public void Dispose() => _servers.ForEach(server => server.Dispose());

    private static void MustHavePassed(string report, params string[] checks)
    {
        Assert.False(Regex.IsMatch(report, @"^\S+ +(warning|failed) ", RegexOptions.Multiline), report);
        Assert.All(checks, check => Assert.True(Regex.IsMatch(report, $"^{check} +passed ", RegexOptions.Multiline), report));
    }

    private static Task AwaitAnswerAsync(string what, Func<Task<string?>> ask) => LabWait.UntilAsync(async () => await ask() is not null, $"{what} answers", s_timeout);

    private Task<MarkedTraffic> StartTrafficAsync() =>
        MarkedTraffic.StartAsync(lab.Underlay, _client, _server.Addresses.Select(address => (_server.Network!, address)));

    /// <summary>TCP, fragmented UDP and ICMP errors in both families: to a pod of the other node, and to the Service.</summary>
    private async Task MustCarryEverythingAsync()
    {
        foreach (var address in _server.Addresses.Concat(s_clusterIps))
        {
            foreach (var from in lab.Nodes.Select(node => node.Namespace).Prepend(_client))
                await AwaitAnswerAsync($"{address}, from {from.Name},", () => LabTraffic.AskAsync(from, address, Port));
            await AwaitAnswerAsync($"{address}, to fragments,", () => LabTraffic.AskDatagramAsync(_client, address, Port, bytes: FragmentedBytes));
        }
        foreach (var address in _server.Addresses)
        {
            await LabWait.UntilAsync(async () => await LabTraffic.ProvokeAsync(_client, address, ClosedPort) == SocketError.ConnectionRefused,
                $"an ICMP error of {address} arrives", s_timeout);
        }
    }

    private async Task MustServeTheRouterAsync(LabBird router)
    {
        router.AwaitPaths($"{LoadBalancerIp}/32", lab.Nodes.Select(node => node.Name), s_timeout);
        await AwaitAnswerAsync("the LoadBalancer IP", () => LabTraffic.AskAsync(lab.Underlay.Namespace, LoadBalancerIp, 80, UserClusterLab.RouterAddress));
    }

    private async Task MustSurviveAnEtcdRestoreAsync(LabBird router)
    {
        _manual.Shell("kubectl fabric network create blue --subnet 10.9.0.0/16,fd09::/64");
        lab.Cluster.Apply("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: Network
            metadata: {name: blue}
            spec: {namespaceSelector: {}, subnets: [{cidr: 10.9.0.0/16}, {cidr: 'fd09::/64'}]}
            """);
        foreach (var node in lab.Nodes)
        {
            lab.Cluster.Kubectl("run", $"blue-{node.Name}", "--image", LabContainerd.IdleImage, "--image-pull-policy=Never",
                "--annotations=fabric.cni.dev/network=blue", $$$"""--overrides={"spec": {"nodeName": "{{{node.Name}}}"}}""");
        }
        var blue = await lab.RunningAsync("blue-", count: 2);
        foreach (var address in blue[1].Addresses)
            blue[0].Network!.Run("ping", "-c1", "-w25", address);
        using var traffic = await MarkedTraffic.StartAsync(lab.Underlay, blue[0].Network!, blue[1].Addresses.Select(address => (blue[1].Network!, address)));
        var sessions = Sessions();

        lab.Cluster.BackUp();
        _manual.Shell("kubectl fabric network create green --subnet 10.8.0.0/16 && kubectl fabric cidr add 10.245.0.0/16");
        _manual.Shell("kubectl fabric encryption rotate --all");
        lab.Cluster.Restore();

        _manual.Shell("kubectl wait nodenetworks --all --for=condition=ClusterStoreRebuilt --timeout=3m");
        _manual.Run("operate/recovery.md", "After a restore");
        var stored = _manual.Shell("kubectl get journalsnapshots -n fabric-system -o json");
        Assert.All((string[])["green", "10.245.0.0/16"], lost => Assert.Contains(lost, stored, StringComparison.Ordinal));
        await MustCarryEverythingAsync();
        await MustServeTheRouterAsync(router);
        Assert.Equal(sessions, Sessions());
        await traffic.MustHaveLostNothingAsync();
        traffic.MustHaveLeakedNothing();

        (int, int)[] Sessions() => [.. lab.Nodes.Select(node => (router.Starts(node.Name), router.Withdrawals(node.Name)))];
    }

    /// <summary>As when systemd stops and starts Open vSwitch. On the lab's hosts the directory is a mount.</summary>
    private void MustRecoverFromARecreatedRunDirectory(LabNode node, LabKubelet host)
    {
        node.Ovs.KillVswitchd();
        node.Ovs.KillDatabase();
        host.Shell($"rm -r {node.Ovs.RunFolder}; mkdir {node.Ovs.RunFolder}; umount -l /run/openvswitch; mount --bind {node.Ovs.RunFolder} /run/openvswitch");
        _manual.Shell($"kubectl wait node/{node.Name} --for=condition=NetworkUnavailable --timeout=3m");

        node.Ovs.StartDatabase();
        node.Ovs.StartVswitchd();
        _manual.Shell($"kubectl wait node/{node.Name} --for=condition=NetworkUnavailable=False --timeout=3m");
    }

    /// <summary>containerd names the pods' namespaces by a path that the agent's container lacks.</summary>
    private void MustVerifyInsideOfPods()
    {
        _manual.Shell("kubectl fabric verify --node node1");
        _client.Ip("link", "set", "eth0", "mtu", "1300");
        Assert.Contains("wrong MTU in the pod", _manual.Shell("! kubectl fabric verify --node node1"), StringComparison.Ordinal);
    }

    private void ApplyService() => lab.Cluster.Apply($$"""
        apiVersion: v1
        kind: Service
        metadata: {name: web, namespace: default}
        spec:
          ipFamilyPolicy: RequireDualStack
          clusterIP: {{s_clusterIps[0]}}
          clusterIPs: [{{s_clusterIps[0]}}, "{{s_clusterIps[1]}}"]
          selector: {app: web}
          ports: [{name: tcp, port: {{Port}} }, {name: udp, port: {{Port}}, protocol: UDP}]
        """);
}
