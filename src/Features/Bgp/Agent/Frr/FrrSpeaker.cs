using System.Collections.Immutable;
using System.Text;
using Fabric.Agent.Base;

namespace Fabric.Bgp.Agent;

/// <summary>Configures the FRR daemons of <c>fabric-frr</c> through their vty sockets, and writes their startup configuration files.</summary>
internal sealed class FrrSpeaker(string directory, TimeProvider time) : IBgpSpeaker
{
    /// <summary>World-readable, because FRR does not run as root. The directory keeps other users out.</summary>
    private const UnixFileMode FileMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private static readonly Version s_minVersion = new(8, 4);

    private readonly VtyConnection _bgpd = new(Path.Combine(directory, "bgpd.vty"), time), _bfdd = new(Path.Combine(directory, "bfdd.vty"), time);
    private readonly FrrSessions _sessions = new(time);
    private FrrState? _running;
    private string? _profiles, _interfaces;
    private Version? _version;

    public string? Warning => WarningFor(_version);

    public static string? WarningFor(Version? version) =>
        version is not null && version < s_minVersion ? $"FRR {version} is not supported: install {s_minVersion} or later" : null;

    public async Task<ImmutableArray<string>> ApplyAsync(
        BgpPlan plan, ImmutableArray<BgpExport> previousExports, bool isAudit, CancellationToken cancellationToken)
    {
        var desired = new FrrConfiguration(plan, previousExports);
        var (file, profiles) = (desired.BgpdFile(), desired.BfddFile());
        var interfaces = RouterAdvertisements.Configuration(plan);
        // Only a restarting FRR reads the files, so a full disk must not delay the changes to the running one.
        var writeFault = Write(RouterAdvertisements.FileName, interfaces) ?? Write("bfdd.conf", profiles) ?? Write("bgpd.conf", file);
        var (running, areProfilesCurrent) = (isAudit || !_bgpd.IsOpen ? null : _running, _profiles == profiles);
        var areInterfacesCurrent = running is not null && _interfaces == interfaces;
        (_running, _profiles, _interfaces) = (null, null, null);
        List<string> refused = areInterfacesCurrent ? [] : await ConfigureInterfacesAsync(interfaces, cancellationToken);
        if (running is null || !areProfilesCurrent)
        {
            // A connection from before a restart of FRR would fail.
            _bfdd.Dispose();
            refused.AddRange(await _bfdd.ConfigureAsync(profiles.Split('\n', StringSplitOptions.RemoveEmptyEntries), cancellationToken));
        }
        running ??= FrrState.Parse(await _bgpd.ShowAsync("show running-config", cancellationToken));
        _version = running.Version ?? _version;
        refused.AddRange(await _bgpd.ConfigureAsync(FrrChanges.Compute(running, desired), cancellationToken));
        if (refused.Count == 0)
            (_running, _profiles, _interfaces) = (FrrState.Parse(file), profiles, interfaces);
        return writeFault is null ? [.. refused] : [.. refused, writeFault];
    }

    public Task<ImmutableArray<BgpSession>> ReadSessionsAsync(ImmutableArray<BgpNeighbor> neighbors, CancellationToken cancellationToken) =>
        _sessions.ReadAsync(_bgpd, neighbors, cancellationToken);

    public void Dispose()
    {
        _bgpd.Dispose();
        _bfdd.Dispose();
    }

    private async Task<List<string>> ConfigureInterfacesAsync(string commands, CancellationToken cancellationToken)
    {
        // Since FRR 10, mgmtd takes zebra's configuration.
        var mgmtd = Path.Combine(directory, "mgmtd.vty");
        using var daemon = new VtyConnection(File.Exists(mgmtd) ? mgmtd : Path.Combine(directory, "zebra.vty"), time);
        return await daemon.ConfigureAsync(commands.Split('\n', StringSplitOptions.RemoveEmptyEntries), cancellationToken);
    }

    /// <returns>Why the file can't be written, or null.</returns>
    private string? Write(string name, string text)
    {
        try
        {
            // fabric-frr creates the directory, or restricts the one that the kubelet created. Writing earlier would expose the passwords.
            if (Directory.Exists(directory) && (File.GetUnixFileMode(directory) & (UnixFileMode.GroupExecute | UnixFileMode.OtherExecute)) == 0)
                AtomicFile.WriteIfChanged(Path.Combine(directory, name), Encoding.ASCII.GetBytes(text), FileMode);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"FRR's configuration can't be saved, so a restarted FRR would begin with older routes; check {directory}: {e.Message}";
        }
    }
}
