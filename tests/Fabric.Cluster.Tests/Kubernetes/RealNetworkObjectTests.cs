using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>Network objects at a real API server: what it lets pass, what it shows, and how they go.</summary>
[Collection(SharedKubernetes.Users)]
public sealed class RealNetworkObjectTests : IAsyncLifetime
{
    private static readonly NetworkName Name = new("real-blue");

    private readonly CancellationTokenSource _term = new();
    private readonly List<string> _troubles = [];
    private readonly EventLoop _loop = new("leader", static e => Assert.Fail(e.ToString()));
    private Fabric.Kubernetes.KubernetesApi? _api;
    private KubernetesNetworkObjects? _objects;
    private Task _run = Task.CompletedTask;

    public Task InitializeAsync()
    {
        if (LabKubernetes.Missing is not null)
            return Task.CompletedTask;
        SharedKubernetes.Server.Apply(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", "networks.yaml")));
        _api = Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: SharedKubernetes.Server.AdminKubeconfig), TimeProvider.System, () => 0.5);
        _objects = new KubernetesNetworkObjects(_api, new WorkQueues(TimeProvider.System), new CallbackLogger(_troubles.Add));
        _run = _loop.RunAsync(() => _objects.RunAsync(_term.Token));
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        _loop.Post(_ => _term.Cancel(), null);
        await _run;
        await _loop.DisposeAsync();
        _api?.Dispose();
    }

    [SkippableFact]
    public async Task An_object_gets_a_finalizer_and_a_status_is_immutable_and_can_be_deleted()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        Apply("10.8.0.0/24");
        var seen = await Until(s => s is { Desired.Fault: null });
        Assert.Equal("10.8.0.0/24 (gateway 10.8.0.1, blocks of /26)", Assert.Single(seen!.Desired.Subnets).ToString());
        Answer(seen, new NetworkResult(NeedsFinalizer: true, null));
        seen = await Until(s => s is { HasFinalizer: true });
        // Until the network is made the spec can be put right.
        Apply("10.9.0.0/24, fd09::/64");
        seen = await Until(s => s is { Desired.Subnets.Length: 2 });
        Answer(seen!, new NetworkResult(true, new NetworkReport(seen!.Generation, new Vni(4096),
            [.. seen.Desired.Subnets.Select(s => s.Cidr)], 3, true, "Created", "network real-blue has VNI 4096")));
        seen = await Until(s => s is { StatusVni.Value: 4096 });
        var table = Kubectl("get", "fnet", Name.Value).Split('\n');
        Assert.Equal(["NAME", "VNI", "SUBNETS", "READY", "AGE"], table[0].Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(["real-blue", "4096", "[\"10.9.0.0/24\",\"fd09::/64\"]", "True"],
            table[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)[..4]);
        var refused = Assert.Throws<LabException>(() => Apply("10.7.0.0/24"));
        Assert.Contains("is immutable", refused.Message, StringComparison.Ordinal);
        Kubectl("label", "networks.fabric.cni.dev", Name.Value, "team=a");
        Kubectl("delete", "networks.fabric.cni.dev", Name.Value, "--wait=false");
        seen = await Until(s => s is { IsDeleted: true, HasFinalizer: true });
        Answer(seen!, new NetworkResult(NeedsFinalizer: false, null));
        await Until(s => s is null);
        Assert.Empty(_troubles);
    }

    [SkippableFact]
    public async Task Each_object_of_a_burst_gets_its_finalizer_and_its_status()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        const int Count = 300;
        SharedKubernetes.Server.Apply(string.Join("\n---\n", Enumerable.Range(0, Count).Select(i => $$$"""
            {apiVersion: fabric.cni.dev/v1alpha1, kind: Network, metadata: {name: "burst-{{{i}}}"}, spec: {subnets: [{cidr: 10.9.0.0/24}]}}
            """)));
        var report = new NetworkReport(1, new Vni(4096), [], 0, true, "Created", "it has a VNI");
        await AnswerAllUntilAsync(new NetworkResult(NeedsFinalizer: true, report),
            all => all.Count(s => s is { HasFinalizer: true, StatusVni: not null }) == Count);
        await AnswerAllUntilAsync(new NetworkResult(NeedsFinalizer: false, null), all => !all.Any(s => s.HasFinalizer));
        Kubectl("delete", "--raw", NetworkObject.Resource.Path(null));
        Assert.Empty(_troubles);
    }

    [SkippableTheory]
    [InlineData("[]")]
    [InlineData("[{}]")]
    [InlineData("""[{"cidr": "10.9.0.0"}]""")]
    [InlineData("""[{"cidr": "10.9.0.0/24", "gateway": "first"}]""")]
    [InlineData("""[{"cidr": "10.9.0.0/24"}, {"cidr": "10.8.0.0/24"}, {"cidr": "fd09::/64"}]""")]
    [InlineData("""[{"cidr": "10.9.0.0/24", "blockPrefixLength": 0}]""")]
    public void An_invalid_spec_is_refused_at_once(string subnets)
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        var refused = Assert.Throws<LabException>(() => SharedKubernetes.Server.Apply($$$"""
            {"apiVersion": "fabric.cni.dev/v1alpha1", "kind": "Network", "metadata": {"name": "real-red"}, "spec": {"subnets": {{{subnets}}}}}
            """));
        Assert.Contains("spec.subnets", refused.Message, StringComparison.Ordinal);
    }

    private static void Apply(string cidrs) => SharedKubernetes.Server.Apply($$$"""
        {"apiVersion": "fabric.cni.dev/v1alpha1", "kind": "Network", "metadata": {"name": "{{{Name}}}"},
         "spec": {"subnets": [{{{string.Join(", ", cidrs.Split(", ").Select(c => $"{{\"cidr\": \"{c}\"}}"))}}}]}}
        """);

    private static string Kubectl(params string[] arguments) => SharedKubernetes.Server.Kubectl(arguments);

    private void Answer(NetworkObservation seen, NetworkResult answer) => _loop.Post(_ => _objects!.SetResults(
        ImmutableSortedDictionary.Create<string, NetworkResult>(StringComparer.Ordinal).Add(seen.ObjectUid, answer)), null);

    private Task AnswerAllUntilAsync(NetworkResult answer, Func<ImmutableArray<NetworkObservation>, bool> isDone) => _loop.RunAsync(async () =>
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await _objects!.Changed.UntilAsync(() =>
        {
            if (_objects.Snapshot() is not { } all)
                return false;
            _objects.SetResults(all.ToImmutableSortedDictionary(s => s.ObjectUid, _ => answer, StringComparer.Ordinal));
            return isDone(all);
        }, deadline.Token);
    });

    private Task<NetworkObservation?> Until(Func<NetworkObservation?, bool> isTrue) => _loop.RunAsync(async () =>
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (true)
        {
            var count = _objects!.Changed.Count;
            if (_objects.Snapshot() is { } all && all.FirstOrDefault(s => s.Name == Name) is var seen && isTrue(seen))
                return seen;
            await _objects.Changed.WaitAsync(count, deadline.Token);
        }
    });
}
