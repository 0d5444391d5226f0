using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Node.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.Options;

public sealed class DetectedOptionsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-detect-");
    private readonly Objects _cluster = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("component", "kube-controller-manager|--allocate-node-cidrs=true|--cluster-cidr=10.1.0.0/16,fd00:1::/56", "10.1.0.0/16,fd00:1::/56 kubernetes")]
    [InlineData("k8s-app", "sh|-c|exec kube-controller-manager --cluster-cidr 10.2.0.0/16 --allocate-node-cidrs", "10.2.0.0/16 kubernetes")]
    [InlineData("component", "kube-controller-manager|--allocate-node-cidrs=false|--cluster-cidr=10.3.0.0/16", "10.3.0.0/16 fabric")]
    [InlineData("component", "kube-controller-manager|--leader-elect=true", "10.244.0.0/16 fabric")]
    public async Task The_control_planes_pods_give_the_values(string label, string command, string expected)
    {
        AddPod(label, "kube-controller-manager", command);
        AddPod(label, "kube-apiserver", "kube-apiserver|--service-cluster-ip-range=10.96.0.0/16");

        Assert.Equal($"{expected} 10.96.0.0/16", await DetectAsync());
    }

    [Theory]
    [InlineData("""["server","--flannel-backend","none"]""", "192.0.2.1", "10.42.0.0/16 kubernetes 10.43.0.0/16")]
    [InlineData("""["server"]""", "2001:db8::1", "fd00:42::/56 kubernetes fd00:43::/112")]
    [InlineData("""["server","--cluster-cidr","10.4.0.0/16","--cluster-cidr","fd00:4::/56","--service-cidr","10.5.0.0/16"]""", "192.0.2.1",
        "10.4.0.0/16,fd00:4::/56 kubernetes 10.5.0.0/16")]
    [InlineData("""["agent"]""", "192.0.2.1", "auto auto auto")]
    [InlineData("server", "192.0.2.1", "auto auto auto")]
    public async Task A_k3s_server_gives_its_arguments_or_its_defaults(string arguments, string address, string expected)
    {
        _cluster.Add("node-role.kubernetes.io/control-plane", NodeObject.Resource, new NodeObject(
            new ObjectMeta("server", Annotations: ImmutableSortedDictionary<string, string>.Empty.Add("k3s.io/node-args", arguments)),
            Status: new NodeStatus([new NodeAddress("InternalIP", address)])));

        Assert.Equal(expected, await DetectAsync());
    }

    [Theory]
    [InlineData("networking: {podSubnet: '10.1.0.0/16,fd00:1::/56', serviceSubnet: 10.96.0.0/12}", "10.1.0.0/16,fd00:1::/56 kubernetes 10.96.0.0/12")]
    [InlineData("networking: {serviceSubnet: 10.96.0.0/12}\ncontrollerManager: {}", "10.244.0.0/16 fabric 10.96.0.0/12")]
    [InlineData("networking: {podSubnet: 10.1.0.0/16}\ncontrollerManager: {extraArgs: {allocate-node-cidrs: 'false'}}", "10.1.0.0/16 fabric auto")]
    [InlineData("controllerManager: {extraArgs: [{name: allocate-node-cidrs, value: 'true'}, {name: cluster-cidr, value: 10.2.0.0/16}]}",
        "10.2.0.0/16 kubernetes auto")]
    [InlineData("networking: [", "auto auto auto")]
    [InlineData("{a: 1, a: 2}", "auto auto auto")]
    public async Task Without_those_pods_kubeadms_ConfigMap_gives_the_values(string configuration, string expected)
    {
        _cluster.ConfigMaps["kubeadm-config"] = ("ClusterConfiguration", configuration);

        Assert.Equal(expected, await DetectAsync());
    }

    [Theory]
    [InlineData("kube-proxy", "config.conf", "clusterCIDR: 10.1.0.0/16", true, "10.1.0.0/16 kubernetes auto")]
    [InlineData("kube-proxy-config", "config", "clusterCIDR: 10.1.0.0/16", false, "10.1.0.0/16 auto auto")]
    [InlineData("kube-proxy", "config.conf", "clusterCIDR: ''", true, "auto auto auto")]
    public async Task The_ConfigMap_of_kube_proxy_is_the_last_fallback(string name, string key, string configuration, bool hasPodCidr, string expected)
    {
        _cluster.ConfigMaps[name] = (key, configuration);
        _cluster.Add(null, NodeObject.Resource, new NodeObject(new ObjectMeta("a"), new NodeSpec(hasPodCidr ? ["10.1.0.0/24"] : null)));

        Assert.Equal(expected, await DetectAsync());
    }

    [Fact]
    public async Task The_default_ServiceCIDR_comes_first_and_another_cannot_spoil_the_option()
    {
        AddPod("component", "kube-controller-manager", "--cluster-cidr=10.1.0.0/16");
        AddPod("component", "kube-apiserver", "--service-cluster-ip-range=10.97.0.0/24");
        _cluster.Add(null, ServiceCidrObject.Resource,
            new ServiceCidrObject(new ObjectMeta("kubernetes"), new ServiceCidrSpec(["10.96.0.0/24", "fd00:96::/112"])));
        _cluster.Add(null, ServiceCidrObject.Resource, new ServiceCidrObject(new ObjectMeta("more"), new ServiceCidrSpec(["10.1.0.0/16"])));

        Assert.Equal("10.1.0.0/16 fabric 10.96.0.0/24,fd00:96::/112", await DetectAsync());
    }

    [Fact]
    public async Task A_start_without_the_API_server_uses_the_last_values()
    {
        AddPod("component", "kube-controller-manager", "--allocate-node-cidrs|--cluster-cidr=10.1.0.0/16");
        var first = await DetectAsync();

        _cluster.IsDown = true;

        Assert.Equal(("10.1.0.0/16 kubernetes auto", first), (first, await DetectAsync()));
    }

    [Fact]
    public async Task Without_Kubernetes_each_option_that_is_auto_is_an_error_with_its_remedy()
    {
        var errors = new List<string>();

        Assert.Null(await StartOptions.ReadAsync(Raw(), errors, "host", _ => { }, new FakeTimeProvider(), default));

        Assert.Equal(3, errors.Count);
        Assert.Equal(
            "--service-cidr is auto, but that needs the Kubernetes API (--kubernetes): set it to kube-apiserver's --service-cluster-ip-range", errors[1]);
    }

    [Theory]
    [InlineData("netdev", true)]
    [InlineData("system", false)]
    public async Task Only_the_userspace_datapath_limits_the_API_servers_data_in_flight(string datapath, bool isLimited)
    {
        Dictionary<string, string> flags = new()
        {
            ["state-dir"] = _folder.FullName, ["cluster-store"] = "kubernetes:", ["node-name"] = "node-a", ["datapath-type"] = datapath,
        };
        var raw = RawOptions.Merge(flags, new Dictionary<string, string>(), new Dictionary<string, string>(), "", []);

        var options = await StartOptions.ReadAsync(raw, [], "host", _ => { }, new FakeTimeProvider(), default);

        KubernetesTarget[] targets = [options!.Kubernetes!, ((ClusterStoreUri.Kubernetes)options.ClusterStore).Target];
        Assert.All(targets, target => Assert.Equal(isLimited, target.ReceiveBufferBytes is not null));
    }

    private RawOptions Raw() => RawOptions.Merge(
        new Dictionary<string, string> { ["state-dir"] = _folder.FullName, ["cluster-cidr"] = "auto", ["pod-cidr-source"] = "Auto", ["service-cidr"] = "auto" },
        new Dictionary<string, string>(), new Dictionary<string, string>(), "", []);

    private async Task<string> DetectAsync()
    {
        var raw = Raw();
        Assert.Equal(_cluster.IsDown, await new DetectedOptions(raw, _ => { }).ApplyAsync(_cluster, new FakeTimeProvider(), default) is not null);
        return $"{raw.Text("cluster-cidr")} {raw.Text("pod-cidr-source")} {raw.Text("service-cidr")}";
    }

    private void AddPod(string label, string name, string command) => _cluster.Add($"{label}={name}", ControlPlanePod.Resource,
        new ControlPlanePod(new ObjectMeta(name, "kube-system"), new ControlPlanePodSpec([new ControlPlaneContainer([.. command.Split('|')])])));

    /// <summary>Objects by the label selector that finds them. CheckTests has the same detection with kubeadm's real pod.</summary>
    private sealed class Objects : IKubernetesReader
    {
        private readonly List<(string? Selector, string Kind, byte[] Json)> _all = [];

        public bool IsDown { get; set; }

        public Dictionary<string, (string Key, string Text)> ConfigMaps { get; } = [];

        public void Add<T>(string? selector, ResourceKind<T> kind, T item)
            where T : class, IApiObject => _all.Add((selector, kind.Kind, JsonSerializer.SerializeToUtf8Bytes(item, kind.Json)));

        public Task<T> GetAsync<T>(ResourceKind<T> kind, string? ns, string name, CancellationToken cancellationToken)
            where T : class, IApiObject => ConfigMaps.TryGetValue(name, out var map)
            ? Task.FromResult((T)(object)new ConfigMapObject(new ObjectMeta(name, ns), ImmutableSortedDictionary<string, string>.Empty.Add(map.Key, map.Text)))
            // As with the permissions of an earlier release.
            : throw new KubernetesException($"GET {name}", ApiFault.Forbidden, "forbidden", hadNoEffect: true);

        public Task<ObjectPage<T>> ListAsync<T>(
            ResourceKind<T> kind, ObjectQuery query, int limit, string? continueFrom, string? resourceVersion, CancellationToken cancellationToken)
            where T : class, IApiObject => IsDown
            ? throw new KubernetesException($"LIST {kind}", ApiFault.Unreachable, "connection refused", hadNoEffect: true)
            : Task.FromResult(new ObjectPage<T>(
                [.. _all.Where(o => o.Kind == kind.Kind && o.Selector == query.LabelSelector)
                    .Select(o => JsonSerializer.Deserialize(o.Json, kind.Json)!)], "1", null));
    }
}
