using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A new cluster that has never had kube-proxy.</summary>
public class KubeletServiceLab : KubeletLab
{
    internal const string PoolAddress = "10.90.0.100";

    /// <returns>For each node a server and a client.</returns>
    internal Task<IReadOnlyList<LabSandbox>> InstallAsync()
    {
        ServiceLab.MakeOutside(Underlay);
        Cluster.Apply($$"""
            apiVersion: v1
            kind: Namespace
            metadata: {name: fabric-system}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata: {name: fabric-api-server, namespace: fabric-system}
            data: {host: {{ServerAddress}}, port: "{{Cluster.Port}}"}
            """);
        Install("fabric-without-kube-proxy.yaml");
        Cluster.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [{{PoolAddress}}]}
            """);
        Cluster.Kubectl("wait", "--for=condition=Ready", "addresspool/public", "--timeout=60s");
        return PodsAsync("web", "client");
    }

    internal void MustLackNoRight() => Assert.DoesNotContain("forbidden",
        Cluster.Kubectl("logs", "--namespace=fabric-system", "--all-pods", "--tail=-1", "daemonset/fabric-node"), StringComparison.OrdinalIgnoreCase);

    protected override void StartProxy(ILabNode node)
    {
    }
}
