using System.Text;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Pings with a marker and open TCP connections between pods, and a capture of the underlay that they cross.</summary>
internal sealed class MarkedTraffic : IDisposable
{
    private const int WholeFrame = 1600;

    private static readonly byte[] s_marker = Encoding.ASCII.GetBytes("PLAINTEXT-MARKER");

    private readonly List<RunningPing> _pings = [];
    private readonly List<OpenConnection> _connections = [];

    private MarkedTraffic(PacketCapture capture) => Capture = capture;

    public PacketCapture Capture { get; }

    public bool IsMarkerSeen => Capture.Contains(s_marker);

    /// <summary>From the first node's pod to the others, in both families.</summary>
    public static Task<MarkedTraffic> StartAsync(RackLab lab) =>
        StartAsync(lab.Racks[0], lab.Pods[0], lab.Pods.Skip(1).SelectMany(pod => new[] { (pod, pod.Address), (pod, pod.AddressV6) }));

    /// <param name="targets">Each is a pod with one of its addresses.</param>
    public static Task<MarkedTraffic> StartAsync(LabUnderlay underlay, Pod from, params IEnumerable<(Pod Pod, string Address)> targets) =>
        StartAsync(underlay, from.Namespace, targets.Select(target => (target.Pod.Namespace, target.Address)));

    public static async Task<MarkedTraffic> StartAsync(LabUnderlay underlay, LabNamespace from, IEnumerable<(LabNamespace Pod, string Address)> targets)
    {
        var traffic = new MarkedTraffic(await PacketCapture.StartAsync(underlay.Namespace, LabUnderlay.Device, WholeFrame));
        try
        {
            foreach (var (pod, address) in targets)
            {
                traffic._pings.Add(RunningPing.Start(from, address, "0.2", Convert.ToHexString(s_marker)));
                traffic._connections.Add(await OpenConnection.OpenAsync(from, pod, address, 0));
            }
            return traffic;
        }
        catch
        {
            traffic.Dispose();
            throw;
        }
    }

    /// <summary>Sends marked pings for a second. They need not be answered.</summary>
    public static void Ping(LabNamespace from, string address) =>
        from.Run("sh", "-c", $"ping -n -c 5 -i 0.2 -W 1 -p {Convert.ToHexString(s_marker)} {address} || true");

    /// <summary>The connections were opened with the previous MTU, so full-size segments show whether they follow.</summary>
    public async Task MustKeepConnectionsAsync()
    {
        foreach (var connection in _connections)
            await connection.MustWorkAsync(bytes: 100_000);
    }

    /// <summary>Ends the pings.</summary>
    public async Task MustHaveLostNothingAsync()
    {
        await MustKeepConnectionsAsync();
        foreach (var ping in _pings)
            await ping.MustHaveLostNothingAsync();
    }

    public void MustHaveLeakedNothing()
    {
        Assert.NotEqual(0, Capture.Count("udp portrange 61820-61823").Packets);
        var plaintext = Capture.List("udp port 4789 or udp port 6081 or proto gre or net 10.244.0.0/16 or net fd00:244::/48");
        Assert.True(plaintext.Length == 0, $"the underlay has carried plaintext:\n{plaintext}");
        if (IsMarkerSeen)
            Assert.Fail($"the underlay has carried the marker in one of these:\n{Capture.List("not (tcp or arp or udp portrange 61820-61823)")}");
    }

    public void Dispose()
    {
        _pings.ForEach(ping => ping.Dispose());
        _connections.ForEach(connection => connection.Dispose());
        Capture.Dispose();
    }
}
