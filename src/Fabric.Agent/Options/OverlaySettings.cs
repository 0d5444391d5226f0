using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>The options that both ends of a tunnel must agree on.</summary>
public sealed record OverlaySettings(OverlayKind Kind, int Port, Vni Vni)
{
    public static OverlaySettings Of(NodeOptions options) => new(options.Overlay, options.OverlayPort, options.Vni);

    public static OverlaySettings Of(MeshEvent.MeshOpened mesh) => new(mesh.Overlay, mesh.OverlayPort, mesh.Vni);

    public static int DefaultPort(OverlayKind kind) => kind switch { OverlayKind.Gre => 0, OverlayKind.Geneve => 6081, _ => 4789 };

    /// <summary>The options that differ, each as NAME=VALUE. A port is left out if it is just the default of a changed encapsulation.</summary>
    public IEnumerable<string> ChangesFrom(OverlaySettings before)
    {
        if (Kind != before.Kind)
            yield return $"overlay={EnumNames.Of(Kind)}";
        if (Port != before.Port && (Kind == before.Kind || Port != DefaultPort(Kind)))
            yield return $"overlay-port={Port}";
        if (Vni != before.Vni)
            yield return $"vni={Vni}";
    }

    public override string ToString() => $"{EnumNames.Of(Kind)}{(Port > 0 ? $" port {Port}" : "")} with VNI {Vni}";
}
