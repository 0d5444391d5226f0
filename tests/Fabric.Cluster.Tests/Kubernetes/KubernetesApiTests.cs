using Fabric.Contracts;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.Cluster.Tests;

/// <summary>The client and a real API server keep the contract.</summary>
[Collection(SharedKubernetes.Users)]
public sealed class KubernetesApiTests : KubernetesApiContract
{
    private Fabric.Kubernetes.KubernetesApi? _api;

    public override Task InitializeAsync()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        return base.InitializeAsync();
    }

    public override Task DisposeAsync()
    {
        _api?.Dispose();
        return base.DisposeAsync();
    }

    protected override ValueTask<IKubernetesApi> OpenAsync()
    {
        _api = Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: SharedKubernetes.Server.AdminKubeconfig), TimeProvider.System, () => 0.5);
        return ValueTask.FromResult<IKubernetesApi>(_api);
    }

    protected override Task CompactAsync()
    {
        SharedKubernetes.Server.Forget();
        SharedKubernetes.AwaitWatchCache(SharedKubernetes.Server);
        return Task.CompletedTask;
    }

    [SkippableFact]
    [Trait("Tier", "all")]
    public override Task A_bookmark_says_how_far_a_silent_watch_is() => base.A_bookmark_says_how_far_a_silent_watch_is();
}
