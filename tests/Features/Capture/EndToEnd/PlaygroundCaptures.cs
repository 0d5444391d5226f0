using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guide to captures, through real kubelets. It runs on the tutorial's playground, and changes nothing of the shop.</summary>
internal static class PlaygroundCaptures
{
    private const string Guide = "guides/capture.md";

    /// <summary>Signals the whole process group once the capture runs, as a terminal does for Ctrl-C, and as timeout(1) does.</summary>
    private const string Interrupted = """
        set -m
        rm -f messages; mkfifo messages
        env --default-signal=INT kubectl fabric capture sts/db --duration 5m -w interrupted.pcapng -o json 2>messages &
        exec 3<messages
        grep -m 1 'capturing on' <&3
        kill -$signal -- -$!
        wait $!
        """;

    public static void Try(Manual manual)
    {
        foreach (var heading in (string[])["Capture a connection", "Find where packets get lost", "Keep the payload", "Who may capture"])
            manual.Run(Guide, heading);

        foreach (var signal in (string[])["INT", "TERM"])
        {
            var summary = manual.Shell($"signal={signal}; {Interrupted}");
            Assert.Contains("\"endReason\":\"stopped\"", summary, StringComparison.Ordinal);
            Assert.Contains("\"missing\":[]", summary, StringComparison.Ordinal);
            manual.Shell("tshark -r interrupted.pcapng");
        }
        LabWait.Until(() => !LabProcess.All().Any(pid => LabProcess.Read(pid, "cmdline")?.Contains("plan-capture", StringComparison.Ordinal) == true),
            "no planner is left in an agent's container");

        manual.Shell("kubectl create clusterrolebinding viewer --clusterrole fabric-cluster-viewer --user viewer");
        var refusal = Assert.Throws<LabException>(() => manual.Shell("kubectl fabric --as viewer capture sts/db"));
        Assert.Contains("only administrators may capture", refusal.Message, StringComparison.Ordinal);
    }
}
