using System.Diagnostics;
using System.Globalization;
using Fabric.Lab;

namespace Fabric.Ovs.Tests;

public sealed class LabProcessTests
{
    /// <summary>Stays in the state that a killed ovs-vswitchd passes through, while it still holds the lock of its pid file.</summary>
    private const string MainThreadEndsFirst = """
        import ctypes, os, threading
        threading.Thread(target=lambda: (os.read(0, 1), os._exit(0))).start()
        ctypes.CDLL(None).pthread_exit(None)
        """;

    [SkippableFact]
    public void A_process_is_alive_until_its_last_thread_has_ended()
    {
        Skip.If(!File.Exists("/usr/bin/python3"), "python3 is not installed");
        using var process = Process.Start(new ProcessStartInfo("/usr/bin/python3", ["-c", MainThreadEndsFirst]) { RedirectStandardInput = true })!;
        var stat = string.Create(CultureInfo.InvariantCulture, $"/proc/{process.Id}/stat");
        try
        {
            LabWait.Until(() => File.ReadAllText(stat).Contains(") Z ", StringComparison.Ordinal), "the main thread has ended");

            Assert.True(LabProcess.IsAlive(process.Id));
        }
        finally
        {
            process.StandardInput.Close();
            process.WaitForExit();
        }

        Assert.False(LabProcess.IsAlive(process.Id));
    }
}
