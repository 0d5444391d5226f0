namespace Fabric.Messages;

/// <summary>A port's role in a port mirror on its bridge.</summary>
/// <param name="Ingress">Traffic from the port is mirrored.</param>
/// <param name="Egress">Traffic to the port is mirrored.</param>
/// <param name="Output">The port receives the mirrored traffic.</param>
public sealed record PortMirrorRole(string Name, bool Ingress, bool Egress, bool Output)
{
    public override string ToString() =>
        $"{Name} ({(Output ? "mirror output" : Ingress && Egress ? "both directions" : Ingress ? "from the pod" : "to the pod")})";
}
