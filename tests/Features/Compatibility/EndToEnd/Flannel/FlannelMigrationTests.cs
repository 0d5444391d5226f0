using System.Text;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>The commands of docs/guides/migration.md, on three kubelets. Other tests use Helm 4, and this one Helm 3.</summary>
/// <remarks>flanneld is not packaged, so <see cref="FlannelNode"/> does its work. Pods are attached by the bridge plugin, to which flannel's delegates.</remarks>
[Collection(KubeletLab.Users)]
[Trait("Feature", "compatibility")]
[Trait("Feature", "flannel")]
[Trait("Tier", "all")]
public sealed class FlannelMigrationTests(HelmLab lab) : IClassFixture<HelmLab>
{
    private const string Page = "guides/migration.md";

    private const int Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    private FlannelNode[] _flannel = [];
    private Manual _manual = null!;

    [SkippableFact]
    public Task Pods_that_are_not_restarted_keep_their_connections_while_the_nodes_move() => lab.TestAsync(async () =>
    {
        CreateFlannelCluster();
        await lab.PodsAsync("web");
        _manual.Shell("echo 'image: {repository: registry.example/fabric, tag: 0.2.0}' >values.yaml");
        _manual.Run(Page, "From flannel");

        await RunOnAsync(0, "Move a node");
        using (var toFlannel = await ConnectAsync(0, 2))
        {
            await RunOnAsync(1, "Move a node");
            await toFlannel.MustWorkAsync();
            await RunOnAsync(1, "Move a node back");
            await toFlannel.MustWorkAsync();
            await RunOnAsync(1, "Move a node");
            await toFlannel.MustWorkAsync();
        }

        using var betweenMoved = await ConnectAsync(0, 1);
        await RunOnAsync(2, "Move a node");
        _manual.Run(Page, "Finish");
        lab.WaitForAgents();
        await MustAllReachEachOtherAsync();
        await betweenMoved.MustWorkAsync();
    });

    private void CreateFlannelCluster()
    {
        lab.AddNode();
        _manual = new Manual(lab.Cluster, HelmTool.Helm3Folder);
        LabKubeadm.DescribeControllerManager(lab.Cluster, KubeletLab.ClusterCidr);
        _flannel = [.. lab.Nodes.Cast<LabNode>().Select(node => new FlannelNode(node, PodCidrOf(node)))];
        foreach (var (i, flannel) in _flannel.Index())
        {
            lab.Cluster.Kubectl("patch", $"node/{flannel.Node.Name}", "--type=merge", "--patch", Encoding.UTF8.GetString(flannel.Annotations));
            StartFlannel(i);
        }
    }

    private Cidr PodCidrOf(LabNode node)
    {
        lab.Cluster.Kubectl("wait", $"node/{node.Name}", "--for=create", "--timeout=60s");
        lab.Cluster.Kubectl("wait", $"node/{node.Name}", "--for=jsonpath={.spec.podCIDR}", "--timeout=60s");
        return Cidr.Parse(lab.Cluster.Kubectl("get", $"node/{node.Name}", "-o", "jsonpath={.spec.podCIDR}"));
    }

    private void StartFlannel(int node)
    {
        var (flannel, root) = (_flannel[node], lab.Kubelets[node].Host.Folder);
        flannel.Start([.. _flannel.Where(peer => peer != flannel)]);
        foreach (var plugin in (string[])["bridge", "host-local", "loopback"])
            File.Copy($"/usr/lib/cni/{plugin}", Path.Combine(Directory.CreateDirectory($"{root}/opt/cni/bin").FullName, plugin), overwrite: true);
        File.WriteAllText(Path.Combine(Directory.CreateDirectory($"{root}/etc/cni/net.d").FullName, "10-flannel.conflist"), $$$"""
            {"cniVersion": "0.3.1", "name": "cbr0", "plugins": [{
              "type": "bridge", "bridge": "cni0", "mtu": {{{flannel.Mtu}}}, "isDefaultGateway": true, "hairpinMode": true,
              "ipam": {"type": "host-local", "subnet": "{{{flannel.PodCidrs[0]}}}"}}]}
            """);
    }

    private async Task RunOnAsync(int node, string heading)
    {
        var name = lab.Nodes[node].Name;
        _manual.Run(Page, heading, (name, lab.Kubelets[node]), afterCommand: command =>
        {
            // flannel's DaemonSet would do this.
            if (command.EndsWith("fabric.cni.dev/node-", StringComparison.Ordinal))
                StartFlannel(node);
        });
        await MustAllReachEachOtherAsync();
        var devices = lab.Nodes[node].Namespace.Run("ip", "-o", "link");
        Assert.NotEqual(devices.Contains(" cni0:", StringComparison.Ordinal), devices.Contains(" fabric-gw:", StringComparison.Ordinal));
    }

    private async Task MustAllReachEachOtherAsync()
    {
        var pods = await Task.WhenAll(_flannel.Select((_, node) => PodOnAsync(node)));
        foreach (var from in pods)
        {
            foreach (var to in pods.Where(pod => pod != from).Select(pod => pod.Addresses[0]))
            {
                LabWait.Until(() => from.Network!.Pings(to), $"{from.Name} reaches {to}", Long);
                from.Network!.Run("ping", "-c", "1", "-w", "20", "-s", "4000", to);
            }
        }
    }

    private async Task<OpenConnection> ConnectAsync(int from, int to)
    {
        var (client, server) = (await PodOnAsync(from), await PodOnAsync(to));
        return await OpenConnection.OpenAsync(client.Network!, server.Network!, server.Addresses[0], Port);
    }

    private async Task<LabSandbox> PodOnAsync(int node)
    {
        var runtime = lab.Kubelets[node].Runtime;
        LabSandbox? found = null;
        await LabWait.UntilAsync(async () =>
        {
            // The sandbox of a deleted pod outlives its object for a moment.
            var names = lab.Cluster.Kubectl("get", "pods", "--namespace=default", "-o", "jsonpath={.items[*].metadata.name}").Split(' ');
            var pods = await Task.WhenAll((await runtime.PodsAsync()).Select(runtime.PodAsync));
            found = pods.FirstOrDefault(pod => pod is { IsReady: true, Addresses.Count: > 0 } && names.Contains(pod.Name));
            return found is not null;
        }, $"a pod runs on {lab.Nodes[node].Name}", Long);
        return found!;
    }
}
