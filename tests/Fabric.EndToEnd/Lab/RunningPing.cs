using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Echo requests from a pod, fifty a second if nothing else is said, until they are counted.</summary>
public sealed partial class RunningPing : IDisposable
{
    private readonly Process _ping;
    private readonly string _address;

    // Read from the start, because ping stops sending when its output is full.
    private readonly Task<string> _output;

    private RunningPing(Process ping, string address) => (_ping, _address, _output) = (ping, address, ping.StandardOutput.ReadToEndAsync());

    /// <summary>Nothing is counted before the first answer.</summary>
    public static RunningPing Start(Pod from, string address) => Start(from.Namespace, address, "0.02");

    /// <inheritdoc cref="Start(Pod, string)"/>
    /// <param name="interval">In seconds.</param>
    /// <param name="pattern">Up to 16 bytes in hexadecimal, which fill each packet.</param>
    public static RunningPing Start(LabNamespace from, string address, string interval, string? pattern = null)
    {
        var start = new ProcessStartInfo("nsenter")
        {
            ArgumentList = { $"--net={from.NetnsPath}", "--", "ping", "-n", "-D", "-i", interval, address },
            RedirectStandardOutput = true,
        };
        foreach (var argument in pattern is null ? [] : (string[])["-p", pattern])
            start.ArgumentList.Add(argument);
        var ping = Process.Start(start)!;
        if (pattern is not null)
            Assert.StartsWith("PATTERN", ping.StandardOutput.ReadLine(), StringComparison.Ordinal);
        Assert.NotNull(ping.StandardOutput.ReadLine());
        Assert.Contains("icmp_seq=1 ", ping.StandardOutput.ReadLine(), StringComparison.Ordinal);
        return new RunningPing(ping, address);
    }

    /// <summary>Ends it. The last request may still be on its way then; between the answers none may be missing.</summary>
    public async Task MustHaveLostNothingAsync()
    {
        LabCommand.Run("kill", "-INT", _ping.Id.ToString(CultureInfo.InvariantCulture));
        var answers = Answer().Matches(await _output).Select(m => (Number: int.Parse(m.Groups["number"].Value, CultureInfo.InvariantCulture),
            At: DateTime.UnixEpoch.AddSeconds(double.Parse(m.Groups["time"].Value, CultureInfo.InvariantCulture)))).Order().ToList();
        Assert.NotEmpty(answers);
        // The time leads to the cause in the agents' logs.
        foreach (var (expected, (number, at)) in Enumerable.Range(2, answers.Count).Zip(answers))
            Assert.True(number == expected, $"{_address} answered request {number} instead of {expected}, at {at:HH:mm:ss.fff} UTC");
    }

    public void Dispose()
    {
        if (!_ping.HasExited)
            _ping.Kill();
        _ping.Dispose();
    }

    [GeneratedRegex(@"^\[(?<time>[\d.]+)\] .*icmp_seq=(?<number>\d+) ttl", RegexOptions.Multiline)]
    private static partial Regex Answer();
}
