using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>One cluster for the examples that change nothing for others. It runs alone, for the reason of <see cref="KubeletLab.Users"/>.</summary>
[CollectionDefinition(nameof(GuideLab), DisableParallelization = true)]
public sealed class GuideLabFixture : ICollectionFixture<GuideLab>;

/// <summary>A cluster that is as the guides assume it: Helm has installed Fabric, and the outside routes 192.0.2.0/24 to the nodes' link.</summary>
public sealed class GuideLab : KubeletServiceLab
{
    /// <summary>The guides' image. Here it is an idle one, and tests listen in the pods' namespaces.</summary>
    private const string Image = "docker.io/library/nginx:1.27";

    private Manual? _manual;

    internal Manual Manual => _manual ??= Prepare();

    protected override string? Missing => base.Missing ?? HelmTool.Missing ?? LabKubeadm.Missing;

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        runtime.Tag(LabContainerd.IdleImage, Image);
    }

    private Manual Prepare()
    {
        var manual = new Manual(Cluster);
        ServiceLab.MakeOutside(Underlay);
        LabKubeadm.UploadConfiguration(Cluster, ClusterCidr);
        manual.Shell("echo 'image: {tag: dev}' >values.yaml");
        manual.Run("guides/services.md", "Create a cluster without kube-proxy");
        WaitForAgents();
        Cluster.Kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=60s");
        Underlay.Namespace.Ip("route", "replace", "192.0.2.0/24", "dev", LabUnderlay.Device, "src", ServiceLab.Outside);
        return manual;
    }
}
