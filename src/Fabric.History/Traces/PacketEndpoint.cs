using System.Diagnostics.CodeAnalysis;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A packet's source or destination as the user specifies it: a pod or an address.</summary>
/// <param name="Pod">NAMESPACE/NAME; null if it is an address.</param>
public sealed record PacketEndpoint(string? Pod, IpAddress? Address)
{
    public static bool TryParse(string text, [NotNullWhen(true)] out PacketEndpoint? endpoint)
    {
        endpoint = null;
        if (IpAddress.TryParse(text, null, out var address))
            endpoint = new PacketEndpoint(null, address);
        else if (text.Split('/') is [{ Length: > 0 }, { Length: > 0 }])
            endpoint = new PacketEndpoint(text, null);
        return endpoint is not null;
    }

    /// <summary>Whether the port belongs to this pod or has this address.</summary>
    public bool Matches(Entities.PortState port) =>
        Pod is not null ? port.Request?.Pod?.ToString() == Pod : port.Addresses.Any(a => a.Address == Address);

    public override string ToString() => Pod ?? Address.ToString()!;
}
