using System.Diagnostics;
using System.Globalization;

namespace Fabric.Lab;

/// <summary>A node's BGP speaker, run by the script that ships.</summary>
public sealed class LabFrr : IDisposable
{
    /// <summary>No option moves mgmtd's sockets, so each node needs a /run/frr of its own.</summary>
    private const string Script = """
        echo $$ >"$1/script.pid"
        mkdir -p /run/frr
        mount -t tmpfs fab-t /run/frr
        exec "$0" "$1" >>"$1/frr.log" 2>&1
        """;

    private readonly LabNamespace _at;
    private readonly IDisposable _cleanup;
    private Process? _script;

    public LabFrr(LabNamespace at)
    {
        _at = at;
        Directory.CreateDirectory(Folder);
        _cleanup = LabCleanup.Register(() =>
        {
            Stop();
            LabCleanup.DeleteFolder(Folder);
        });
        Start();
    }

    public static string? Missing => LabBird.Missing ?? (File.Exists("/usr/lib/frr/bgpd") ? null : "FRR is not installed (frr)");

    /// <summary>The agent's <c>--bgp-dir</c>.</summary>
    public string Folder { get; } = Path.Combine(Path.GetTempPath(), LabCleanup.UniqueName("frr"));

    public string Log => File.ReadAllText(Path.Combine(Folder, "frr.log"));

    public void Start()
    {
        if (_script is not null)
            return;
        _script = Process.Start("nsenter",
        [
            $"--net={_at.NetnsPath}", "--", "unshare", "--mount", "sh", "-ec", Script,
            Path.Combine(LabCheckout.Root, "packaging", "fabric-frr"), Folder,
        ]);
        LabWait.Until(() => _script.HasExited ? throw new LabException("fabric-frr", _script.ExitCode, Log) : IsListening("bgpd") && IsListening("bfdd"),
            "FRR listens", TimeSpan.FromMinutes(1));
    }

    /// <summary>As a kubelet or systemd stops it.</summary>
    public void Stop()
    {
        if (_script is null)
            return;
        if (!_script.HasExited)
            LabCommand.Run("kill", _script.Id.ToString(CultureInfo.InvariantCulture));
        _script.WaitForExit();
        _script.Dispose();
        _script = null;
    }

    public void Dispose() => _cleanup.Dispose();

    private bool IsListening(string daemon) => _at.Run("cat", "/proc/net/unix").Contains(Path.Combine(Folder, $"{daemon}.vty"), StringComparison.Ordinal);
}
