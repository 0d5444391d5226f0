using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Nodes that have the images which docs/guides/bgp.md names.</summary>
public class RoutingGuideLab : HelmLab
{
    protected override string? Missing => base.Missing ?? LabBird.Missing
        ?? (File.Exists(Shipped.FrrImage) ? null : "out/fabric-frr-image.tar is not there (make image builds it)");

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        runtime.Import(Shipped.FrrImage, "fabric-frr:dev");
        runtime.Tag("docker.io/library/fabric-frr:dev", "registry.example/fabric-frr:0.2.0");
        runtime.Tag(LabContainerd.IdleImage, "docker.io/library/nginx:1.27");
    }
}
