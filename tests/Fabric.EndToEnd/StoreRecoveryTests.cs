using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class SqliteRecoveryLab() : EndToEndLab(2);

public sealed class KubernetesRecoveryLab() : KubernetesLab(2, isStore: true);

/// <summary>Real agents whose store, of each kind, loses its content.</summary>
[Trait("Tier", "all")]
public sealed class StoreRecoveryTests(SqliteRecoveryLab sqlite, EtcdLab etcd, KubernetesRecoveryLab kubernetes)
    : IClassFixture<SqliteRecoveryLab>, IClassFixture<EtcdLab>, IClassFixture<KubernetesRecoveryLab>
{
    [SkippableFact]
    [Trait("Shard", "native")]
    public Task A_deleted_sqlite_file_is_rebuilt() => MustSurviveAsync(sqlite, () => StoreRecovery.DeleteSqlite(sqlite));

    [SkippableFact]
    public Task An_etcd_without_its_data_is_refilled() => MustSurviveAsync(etcd, () => etcd.Etcd.StartAnew());

    [SkippableFact]
    public Task An_etcd_with_a_new_cluster_id_is_refilled() => MustSurviveAsync(etcd, () => etcd.Etcd.StartAnew(token: "restored"));

    [SkippableFact]
    public Task Deleted_etcd_keys_are_rebuilt() => MustSurviveAsync(etcd, () => etcd.Etcd.Ctl("del", "--prefix", "/fabric/"));

    [SkippableFact]
    public Task Journals_are_rebuilt_when_their_deleted_definitions_are_back()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        return MustSurviveAsync(kubernetes, () =>
        {
            foreach (var verb in (string[])["delete", "create"])
            {
                LabCommand.Run(Path.Combine(LabKubernetes.Assets, "kubectl"),
                    "--kubeconfig", kubernetes.Server.AdminKubeconfig, verb, "-f", Path.Combine(LabCheckout.Root, "k8s", "base", "crds"));
            }
        });
    }

    [SkippableFact]
    public Task Another_cluster_name_is_refused_while_pods_run() => sqlite.TestAsync(async () =>
    {
        var node = sqlite.First;
        using var pod = await node.AddPodAsync();
        node.Agent!.Kill();
        node.Options["cluster-name"] = "prod";
        var renamed = node.Launch();
        node.Options.Remove("cluster-name");
        LabWait.Until(() => renamed.HasExited, "the agent refuses to start", TimeSpan.FromMinutes(1));
        Assert.Contains("Set --cluster-name default", node.Log, StringComparison.Ordinal);
        await node.StartAsync();
    });

    private static Task MustSurviveAsync(EndToEndLab lab, Action loseStore) => lab.TestAsync(() => StoreRecovery.MustSurviveAsync(lab, loseStore));
}
