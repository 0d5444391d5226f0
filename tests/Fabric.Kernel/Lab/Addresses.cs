namespace Fabric.Kernel;

/// <summary>The address of the family that a test runs for.</summary>
internal static class Addresses
{
    public static string Ip(this Pod pod, bool v6) => v6 ? pod.AddressV6 : pod.Address;

    public static string Ip(this EndToEndNode node, bool v6) => $"{(v6 ? node.Lab.AddressV6 : node.Lab.Address)}";

    /// <summary>Of the machine beside the nodes.</summary>
    public static string Outside(bool v6) => v6 ? ServiceLab.OutsideV6 : ServiceLab.Outside;
}
