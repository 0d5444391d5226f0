using System.Net;
using Fabric.Lab;

namespace Fabric.EndToEnd.RealEnds;

internal enum EndKind
{
    Pod,
    Node,
    Outside,
}

/// <summary>A client or a server. A node also stands for its hostNetwork pods.</summary>
/// <param name="Node">Null outside the cluster.</param>
internal sealed record End(string Name, EndKind Kind, EndToEndNode? Node, LabNamespace Namespace, DualAddress Address)
{
    public override string ToString() => Name;
}

/// <summary>An address of each IP family.</summary>
internal sealed record DualAddress(IPAddress V4, IPAddress V6)
{
    public static bool[] Families { get; } = [false, true];

    public IPAddress this[bool isV6] => isV6 ? V6 : V4;

    public static DualAddress Parse(string v4, string v6) => new(IPAddress.Parse(v4), IPAddress.Parse(v6));

    public static DualAddress Of(EndToEndNode node) => new(node.Lab.Address, node.Lab.AddressV6!);

    /// <summary>Its networks, with this many host bytes in each family.</summary>
    public IPNetwork[] Networks(int hostBytes = 0) => [NetworkOf(V4, hostBytes), NetworkOf(V6, hostBytes)];

    /// <summary>The items of a YAML list.</summary>
    public override string ToString() => $"'{V4}', '{V6}'";

    private static IPNetwork NetworkOf(IPAddress address, int hostBytes)
    {
        var bytes = address.GetAddressBytes();
        bytes.AsSpan(^hostBytes..).Clear();
        return new IPNetwork(new IPAddress(bytes), 8 * (bytes.Length - hostBytes));
    }
}
