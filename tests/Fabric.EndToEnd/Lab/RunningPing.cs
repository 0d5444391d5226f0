using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Echo requests from a pod, fifty a second if nothing else is said, until they are counted.</summary>
public sealed partial class RunningPing : IDisposable
{
    private readonly Process _ping;

    // Read from the start, because ping stops sending when its output is full.
    private readonly Task<string> _output;

    private RunningPing(Process ping) => (_ping, _output) = (ping, ping.StandardOutput.ReadToEndAsync());

    /// <summary>Nothing is counted before the first answer.</summary>
    public static RunningPing Start(Pod from, string address) => Start(from.Namespace, address, "0.02");

    /// <inheritdoc cref="Start(Pod, string)"/>
    /// <param name="interval">In seconds.</param>
    /// <param name="pattern">Up to 16 bytes in hexadecimal, which fill each packet.</param>
    public static RunningPing Start(LabNamespace from, string address, string interval, string? pattern = null)
    {
        var start = new ProcessStartInfo("nsenter")
        {
            ArgumentList = { $"--net={from.NetnsPath}", "--", "ping", "-n", "-i", interval, address },
            RedirectStandardOutput = true,
        };
        foreach (var argument in pattern is null ? [] : (string[])["-p", pattern])
            start.ArgumentList.Add(argument);
        var ping = Process.Start(start)!;
        if (pattern is not null)
            Assert.StartsWith("PATTERN", ping.StandardOutput.ReadLine(), StringComparison.Ordinal);
        Assert.NotNull(ping.StandardOutput.ReadLine());
        Assert.Contains("icmp_seq=1 ", ping.StandardOutput.ReadLine(), StringComparison.Ordinal);
        return new RunningPing(ping);
    }

    /// <summary>Ends it. The last request may still be on its way then; between the answers none may be missing.</summary>
    public async Task MustHaveLostNothingAsync()
    {
        LabCommand.Run("kill", "-INT", _ping.Id.ToString(CultureInfo.InvariantCulture));
        var text = await _output;
        int[] answered = [.. SequenceNumber().Matches(text).Select(m => int.Parse(m.Groups[1].Value, CultureInfo.InvariantCulture))];
        Assert.NotEmpty(answered);
        Assert.Equal(Enumerable.Range(2, answered.Length), answered.Order());
    }

    public void Dispose()
    {
        if (!_ping.HasExited)
            _ping.Kill();
        _ping.Dispose();
    }

    [GeneratedRegex(@"icmp_seq=(\d+) ttl")]
    private static partial Regex SequenceNumber();
}
