using System.Net.Sockets;

namespace Fabric.Bgp.Agent;

/// <summary>The files that <c>fabric-frr</c> and the agent keep in FRR's directory.</summary>
internal static class FrrFiles
{
    private static readonly string[] s_patterns = ["bgpd.*", "bfdd.*", "zebra.*", "mgmtd.*", "mgmtd_?e.sock", "zserv.api"];

    /// <exception cref="IOException">FRR still runs, or a file can't be deleted.</exception>
    public static void Remove(string directory)
    {
        if (!Directory.Exists(directory))
            return;
        if (IsListening(Path.Combine(directory, "bgpd.vty")))
            throw new IOException($"FRR still runs in {directory}: stop the pod or the service fabric-frr");
        foreach (var file in s_patterns.SelectMany(pattern => Directory.GetFiles(directory, pattern)))
            File.Delete(file);
    }

    private static bool IsListening(string path)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (Exception e) when (e is SocketException or ArgumentOutOfRangeException)
        {
            return e is SocketException { SocketErrorCode: SocketError.WouldBlock };
        }
    }
}
