using System.Diagnostics;
using System.Globalization;
using Fabric.Archive;
using Fabric.HistoryServer;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.Cli.Tests;

/// <summary>With the chart's roles and kube-controller-manager. Its cleanup first runs after an hour, so the test does that part.</summary>
[Trait("Tier", "release")]
[Trait("Feature", "archive")]
public sealed class ApiServiceLeaseTests
{
    [SkippableFact]
    public async Task The_lease_expires_unless_it_is_renewed_and_the_APIService_is_deleted_with_it()
    {
        Skip.If(LabKubernetes.MissingWith("kube-controller-manager") is not null, LabKubernetes.MissingWith("kube-controller-manager"));
        using var cluster = LabKubernetes.Start();
        cluster.Kubectl("create", "namespace", "fabric-system");
        var target = new KubernetesTarget(Kubeconfig: LabHistoryAccess.Install(cluster, "127.0.0.1", isLocal: true));
        await using var api = Kubernetes.KubernetesApi.Open(target, TimeProvider.System);
        var clock = new ManualClock();
        var lease = new ApiServiceLease(api, clock);

        var owner = await lease.RenewAsync(default);
        Assert.Equal(clock.Now.AddMinutes(10), Expiry());
        clock.Now += TimeSpan.FromMinutes(1);
        Assert.Equal(owner, await lease.RenewAsync(default));
        Assert.Equal(clock.Now.AddMinutes(10), Expiry());

        cluster.Apply($$"""
            apiVersion: apiregistration.k8s.io/v1
            kind: APIService
            metadata:
              name: {{HistoryApi.ServiceName}}
              ownerReferences: [{apiVersion: {{owner.ApiVersion}}, kind: {{owner.Kind}}, name: {{owner.Name}}, uid: "{{owner.Uid}}"}]
            spec:
              {group: {{HistoryApi.Group}}, version: {{HistoryApi.Version}}, groupPriorityMinimum: 100, versionPriority: 100,
               service: {namespace: fabric-system, name: dead} }
            """);
        using var controllers = Process.Start(Path.Combine(LabKubernetes.Assets, "kube-controller-manager"),
            [$"--kubeconfig={cluster.AdminKubeconfig}", "--controllers=garbagecollector", "--leader-elect=false", "--secure-port=0"]);
        try
        {
            cluster.Kubectl("delete", "csr", ApiServiceLease.Name);
            await LabWait.UntilAsync(async () => await ApiServiceObject.FindAsync(api, default) is null, "the APIService is deleted", TimeSpan.FromMinutes(2));
        }
        finally
        {
            controllers.Kill();
            await controllers.WaitForExitAsync();
        }

        Assert.NotEqual(owner.Uid, (await lease.RenewAsync(default)).Uid);
        Assert.Equal(clock.Now.AddMinutes(10), Expiry());

        DateTimeOffset Expiry() => DateTimeOffset.Parse(
            cluster.Kubectl("get", "csr", ApiServiceLease.Name, "-o", """jsonpath={.status.conditions[?(@.type=="Failed")].lastUpdateTime}"""),
            CultureInfo.InvariantCulture).AddHours(1);
    }

    private sealed class ManualClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = new(2026, 5, 4, 3, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
