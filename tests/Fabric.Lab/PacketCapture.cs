using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Fabric.Lab;

/// <summary>tcpdump on one interface, as a reference for what has passed there.</summary>
public sealed partial class PacketCapture : IDisposable
{
    private const int EthernetHeaderBytes = 14;

    private readonly string _file = Path.Combine(Path.GetTempPath(), $"{LabCleanup.UniqueName("capture")}.pcap");
    private readonly Process _tcpdump;

    private PacketCapture(LabNamespace at, string device, int bytes) => _tcpdump = Process.Start(new ProcessStartInfo("nsenter",
        [$"--net={at.NetnsPath}", "tcpdump", "-i", device, "-n", "-Z", "root", "-s", $"{bytes}", "-B", "8192", "--immediate-mode", "-U", "-w", _file])
    {
        RedirectStandardError = true,
    })!;

    /// <summary>It captures when this returns.</summary>
    /// <param name="bytes">How much of each frame it keeps.</param>
    public static async Task<PacketCapture> StartAsync(LabNamespace at, string device, int bytes = 128)
    {
        var capture = new PacketCapture(at, device, bytes);
        if (await capture._tcpdump.StandardError.ReadLineAsync() is var line && line?.Contains("listening on", StringComparison.Ordinal) == true)
            return capture;
        capture.Dispose();
        throw new LabException("tcpdump", 0, $"it does not capture: {line}");
    }

    /// <summary>The packets so far that match a filter of pcap-filter(7), and their bytes from the IP header on.</summary>
    public (long Packets, long Bytes) Count(string filter)
    {
        var frames = FrameLength().Matches(List(filter));
        return (frames.Count, frames.Sum(frame => long.Parse(frame.Groups[1].Value, CultureInfo.InvariantCulture) - EthernetHeaderBytes));
    }

    /// <summary>Whether any frame so far has these bytes.</summary>
    public bool Contains(ReadOnlySpan<byte> bytes) => File.ReadAllBytes(_file).AsSpan().IndexOf(bytes) >= 0;

    /// <summary>A line for each packet so far that matches a filter.</summary>
    public string List(string filter) => LabCommand.Run("tcpdump", "-Z", "root", "-nn", "-e", "-q", "-r", _file, filter);

    public void Dispose()
    {
        _tcpdump.Kill();
        _tcpdump.WaitForExit();
        _tcpdump.Dispose();
        File.Delete(_file);
    }

    [GeneratedRegex(@"IPv[46], length (\d+):")]
    private static partial Regex FrameLength();
}
