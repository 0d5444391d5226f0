using System.Globalization;
using System.Text.RegularExpressions;

namespace Fabric.Lab;

/// <summary>BIRD in a namespace: a router whose BGP shares no code with FRR. It installs what it learns, with ECMP.</summary>
public sealed partial class LabBird : IDisposable
{
    private readonly string _folder = Path.Combine(Path.GetTempPath(), LabCleanup.UniqueName("bird"));
    private readonly string _routerId;
    private readonly IDisposable _cleanup;

    /// <param name="protocols">As <see cref="Configure"/>.</param>
    public LabBird(LabNamespace at, string routerId, string protocols)
    {
        _routerId = routerId;
        Directory.CreateDirectory(_folder);
        _cleanup = LabCleanup.Register(() =>
        {
            LabDaemon.KillLeftover(FileOf("bird.pid"), _folder);
            LabCleanup.DeleteFolder(_folder);
        });
        Write(protocols);
        at.Run("bird", "-c", FileOf("bird.conf"), "-s", FileOf("bird.ctl"), "-P", FileOf("bird.pid"));
    }

    public static string? Missing => LabRequirements.Missing ?? (File.Exists("/usr/sbin/bird") ? null : "BIRD is not installed (bird2)");

    public string Log => File.ReadAllText(FileOf("bird.log"));

    /// <summary>A BGP session that takes all routes and sends none, unless <paramref name="channel"/> says otherwise.</summary>
    /// <param name="settings">At least <c>local</c> and <c>neighbor</c>.</param>
    /// <param name="families">Of its routes: ipv4, ipv6 or both.</param>
    public static string Session(string name, string settings, string families = "ipv4 ipv6", string channel = "import all; export none;") => $$"""
        protocol bgp {{name}} {
          {{settings}}
          error wait time 1,2; connect delay time 1; connect retry time 2;
          {{string.Concat(families.Split(' ').Select(family => $"{family} {{ {channel} }}; "))}}
        }

        """;

    /// <summary>Replaces its protocols. Unchanged sessions stay up.</summary>
    public void Configure(string protocols)
    {
        Write(protocols);
        if (Control("configure") is var answer && !answer.Contains("Reconfigur", StringComparison.Ordinal))
            throw new LabException("birdc configure", 0, answer);
    }

    public string Control(string command) => LabCommand.Run("birdc", "-s", FileOf("bird.ctl"), command);

    /// <summary>What the router knows of a prefix: the attributes of each path, by the name of its session.</summary>
    public IReadOnlyDictionary<string, string> Paths(string prefix) => RoutePath().Matches(Control($"show route all where net = {prefix}"))
        .ToDictionary(path => path.Groups["session"].Value, path => path.Groups["attributes"].Value);

    /// <summary>Waits until exactly these sessions have a path to the prefix.</summary>
    public void AwaitPaths(string prefix, IEnumerable<string> sessions, TimeSpan deadline)
    {
        string[] wanted = [.. sessions];
        LabWait.Until(() => Paths(prefix).Keys.ToHashSet().SetEquals(wanted), $"the router has {prefix} from [{string.Join(", ", wanted)}]", deadline);
    }

    /// <summary>How often a session has come up.</summary>
    public int Starts(string session) => Regex.Count(Log, $@" {session}: State changed to up$", RegexOptions.Multiline);

    /// <summary>How many routes a session has withdrawn since it came up.</summary>
    public int Withdrawals(string session) =>
        Withdrawn().Matches(Control($"show protocols all {session}")).Sum(row => int.Parse(row.Groups[1].Value, CultureInfo.InvariantCulture));

    public void Dispose() => _cleanup.Dispose();

    private string FileOf(string name) => Path.Combine(_folder, name);

    private void Write(string protocols) => File.WriteAllText(FileOf("bird.conf"), $$"""
        log "{{FileOf("bird.log")}}" all;
        debug protocols { states };
        router id {{_routerId}};
        protocol device { scan time 1; }
        protocol direct { ipv4; ipv6; }
        protocol kernel { merge paths on; ipv4 { export where source = RTS_BGP; }; }
        protocol kernel { merge paths on; ipv6 { export where source = RTS_BGP; }; }
        {{protocols}}
        """);

    [GeneratedRegex(@" \[(?<session>\w+) .*\n(?<attributes>(?:\t.*\n)*)")]
    private static partial Regex RoutePath();

    /// <summary>The last column counts those that were accepted.</summary>
    [GeneratedRegex(@"Import withdraws:.* (\d+)$", RegexOptions.Multiline)]
    private static partial Regex Withdrawn();
}
