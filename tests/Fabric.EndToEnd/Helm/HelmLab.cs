using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Nodes that have the image under the two names of docs/install/helm.md.</summary>
public class HelmLab : KubeletLab
{
    protected override string? Missing => base.Missing ?? HelmTool.Missing ?? LabKubeadm.Missing;

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        foreach (var tag in (string[])["0.2.0", "0.3.0"])
            runtime.Tag("docker.io/library/fabric:dev", $"registry.example/fabric:{tag}");
    }
}
