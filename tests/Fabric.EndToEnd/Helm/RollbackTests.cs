using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Helm's upgrades and rollbacks against kube-apiserver. The earlier chart's Networks lack a field.</summary>
[Trait("Tier", "all")]
public sealed class RollbackTests : IDisposable
{
    private const string Volume = "history.enabled=true,history.volume.storageClassName=large";

    private readonly LabKubernetes _cluster = null!;
    private string _helmFolder = "";

    public RollbackTests()
    {
        if (LabKubernetes.Missing is null)
            _cluster = LabKubernetes.Start();
    }

    public void Dispose() => _cluster?.Dispose();

    [SkippableFact]
    public void With_Helm_4_a_rollback_keeps_newer_fields_and_a_larger_volume()
    {
        Install(HelmTool.Folder);
        var identities = Identities();

        Helm("upgrade", "fabric", HelmTool.Chart, $"--set={Volume},history.volume.size=60Gi");
        _cluster.Apply("{apiVersion: fabric.cni.dev/v1alpha1, kind: Network, metadata: {name: blue}, spec: {subnets: [{cidr: 10.77.0.0/16}], vni: 77} }");
        Bind("60Gi");
        Helm("rollback", "fabric", "1");

        Assert.Equal("77", _cluster.Kubectl("get", "networks.fabric.cni.dev/blue", "-o", "jsonpath={.spec.vni}"));
        Assert.Equal("60Gi", Claim("{.spec.resources.requests.storage}"));
        Helm("upgrade", "fabric", HelmTool.Chart, "--set=history.enabled=false");
        Helm("uninstall", "fabric");

        // Taking over from the manifests is client-side, and finds the claim that was a hook.
        _cluster.Kubectl("apply", "--server-side", "--force-conflicts", "-f", Path.Combine(LabCheckout.Root, "k8s", "fabric.yaml"));
        Helm("install", "fabric", HelmTool.Chart, "--take-ownership", "--server-side=false", $"--set={Volume},history.volume.size=60Gi");
        Helm("upgrade", "fabric", HelmTool.Chart, "--reuse-values");
        Assert.Equal(identities, Identities());
    }

    [SkippableTheory]
    [InlineData(3)]
    [InlineData(4)]
    public void Client_side_a_rollback_takes_the_unused_volume_back(int version)
    {
        Install(version == 3 ? HelmTool.Helm3Folder : HelmTool.Folder, version == 3 ? [] : ["--server-side=false"]);
        var identities = Identities();

        foreach (var values in (string[])["history.enabled=false", "history.enabled=true,history.s3.url=s3://a/b"])
        {
            Helm("upgrade", "fabric", HelmTool.Chart, $"--set={values}");
            Helm("rollback", "fabric", "1");
        }

        Assert.Equal(identities, Identities());
    }

    private void Install(string helmFolder, params string[] arguments)
    {
        Skip.If((LabKubernetes.Missing ?? HelmTool.Missing) is not null, LabKubernetes.Missing ?? HelmTool.Missing);
        _helmFolder = helmFolder;
        var earlier = Path.Combine(_cluster.Folder, "earlier");
        LabCommand.Run("cp", "-r", HelmTool.Chart, earlier);
        LabCommand.Run("sed", "-i", "s/vni/formerVni/g", Path.Combine(earlier, "templates", "crds", "networks.yaml"));
        _cluster.Apply("{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: large}, provisioner: a.example/b, allowVolumeExpansion: true}");
        Helm(["install", "fabric", earlier, "--create-namespace", $"--set={Volume}", .. arguments]);
        Bind("20Gi");
    }

    /// <summary>Does the provisioner's part.</summary>
    private void Bind(string size) => _cluster.Kubectl("patch", "pvc/fabric-history", "-n", "fabric-system", "--subresource=status", "--type=merge",
        $$"""--patch={"status": {"phase": "Bound", "capacity": {"storage": "{{size}}"} } }""");

    private string Claim(string path) => _cluster.Kubectl("get", "pvc/fabric-history", "-n", "fabric-system", "-o", $"jsonpath={path}");

    private string Identities() =>
        Claim("{.metadata.uid} {.metadata.deletionTimestamp}") + _cluster.Kubectl("get", "crds", "-o", "jsonpath={..metadata.uid}");

    private void Helm(params string[] arguments) =>
        LabCommand.Run(Path.Combine(_helmFolder, "helm"), [.. arguments, "--kubeconfig", _cluster.AdminKubeconfig, "--namespace", "fabric-system"]);
}
