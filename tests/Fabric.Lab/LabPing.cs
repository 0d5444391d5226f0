using System.Net;
using System.Net.Sockets;

namespace Fabric.Lab;

/// <summary>Single ICMP echo requests. With <c>packetBytes</c> a request has that size with its headers, and is fragmented only on request.</summary>
public static class LabPing
{
    /// <summary>Whether it is answered within a second. A busy machine can take longer, so use it to poll, or where no answer may come.</summary>
    public static bool Pings(this LabNamespace from, string address, int? packetBytes = null, bool mayFragment = false)
    {
        try
        {
            from.Run(Command(address, packetBytes, mayFragment, TimeSpan.FromSeconds(1)));
            return true;
        }
        catch (LabException e) when (e.ExitCode is 1)
        {
            // ping(8): 1 means no answer; anything else is an error of ours.
            return false;
        }
    }

    /// <summary>Throws <see cref="LabException"/> if this one request is lost. Its answer may be late.</summary>
    /// <param name="what">What the answer shows, for the message.</param>
    /// <returns>The output of ping.</returns>
    public static string MustPing(this LabNamespace from, string address, string? what = null, int? packetBytes = null, bool mayFragment = false)
    {
        try
        {
            return from.Run(Command(address, packetBytes, mayFragment, LabWait.DefaultDeadline));
        }
        catch (LabException e) when (what is not null)
        {
            throw new LabException($"checking that {what}", e.ExitCode, e.Detail);
        }
    }

    private static string[] Command(string address, int? packetBytes, bool mayFragment, TimeSpan timeout)
    {
        // ICMP's header has 8 bytes, IPv4's 20 (RFC 791) and IPv6's 40 (RFC 8200).
        var payload = packetBytes - 8 - (IPAddress.Parse(address).AddressFamily == AddressFamily.InterNetworkV6 ? 40 : 20);
        string[] size = payload is null ? [] : ["-M", mayFragment ? "want" : "do", "-s", $"{payload}"];
        return ["ping", "-c", "1", "-W", $"{timeout.TotalSeconds:0}", "-n", .. size, address];
    }
}
