using System.Diagnostics;
using System.Net;
using Fabric.Lab;

namespace Fabric.Demo.Playground;

/// <summary>The process that makes the playground and keeps it running, inside the namespaces of <see cref="Launcher"/>.</summary>
internal sealed class Supervisor(PlaygroundFolder folder, Report report)
{
    public const string Option = "--supervise";

    /// <summary>Ends the output, whether the start has succeeded or failed.</summary>
    public const char EndOfStart = '\0';

    /// <summary>The network namespace of the user's shell and browser.</summary>
    private const string MachineNetwork = "/proc/1/fd/9";

    private const int NodeCount = 3;

    /// <summary>Runs until it is killed, unless the control plane does not start.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync()
    {
        PlaygroundCluster cluster;
        try
        {
            cluster = await report.DoAsync("starting etcd, kube-apiserver, the controllers and the scheduler", () => Task.Run(PlaygroundCluster.Start));
        }
        catch (LabException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }

        await using var relay = new LabRelay(LabNamespace.Of(MachineNetwork), IPAddress.Loopback, port: 0, cluster.ControlPlane.Port);
        using var server = new NodeCommandServer(folder.Socket, cluster);
        UserFiles.Write(folder, cluster.ControlPlane, relay.Port);
        try
        {
            await FillAsync(cluster);
        }
        catch (Exception e) when (e is LabException or DemoException or IOException)
        {
            report.Failed(e.Message);
            report.Line($"""

                The cluster is left as it is, and make down removes it. To look at it:

                  {folder.ExportLine}
                  kubectl get nodes,pods,events -A
                """);
        }
        await Console.Out.WriteAsync(EndOfStart);
        await server.ServeAsync();
        return 0;
    }

    private async Task FillAsync(PlaygroundCluster cluster)
    {
        await report.DoAsync($"starting {NodeCount} nodes with kubelet, containerd and Open vSwitch ({LabDatapath.Default.Name} datapath)",
            () => cluster.AddNodesAsync(NodeCount));
        await report.DoAsync("installing Fabric with Helm", () => Task.Run(cluster.InstallFabric));
        await report.DoAsync("starting CoreDNS", () => Task.Run(cluster.InstallDns));
        await report.DoAsync("waiting for the history server", () => Task.Run(cluster.WaitForHistoryServer));
        await report.DoAsync("opening the shop", () => Task.Run(cluster.OpenShop));
        var link = await report.DoAsync("starting the web UI", StartWebUiAsync);
        await File.WriteAllTextAsync(folder.ReadyFile, "");
        report.Line($"""

            The playground is running, after {Report.Seconds(report.Elapsed)}. Paste this into a shell:

              {folder.ExportLine}

            The web UI is at this link, which works once. kubectl fabric ui prints another.

              {link}

            Next: the tutorial in docs/tutorial.md, or kubectl get pods and kubectl fabric why customer svc/web.
            make down removes everything.
            """);
    }

    /// <returns>Its link.</returns>
    private async Task<string> StartWebUiAsync()
    {
        var log = Path.Combine(folder.Lab, "web-ui.log");
        return await TryStartWebUiAsync(log) ?? throw new DemoException($"The web UI did not start: {await File.ReadAllTextAsync(log)}");
    }

    /// <returns>Its link; null if it has ended without one.</returns>
    private async Task<string?> TryStartWebUiAsync(string log)
    {
        // It reads the cluster through one agent, so it takes that of the node that can't be killed.
        using var ui = Process.Start(new ProcessStartInfo("nsenter",
            [$"--net={MachineNetwork}", "--", "sh", "-c", """exec kubectl fabric --node "$1" ui 2>"$0" """, log, PlaygroundCluster.SystemNode])
        {
            RedirectStandardOutput = true,
            Environment = { ["KUBECONFIG"] = folder.Kubeconfig, ["PATH"] = $"{folder.Commands}:{Environment.GetEnvironmentVariable("PATH")}" },
        })!;
        var firstLine = ui.StandardOutput.ReadLineAsync();
        await LabWait.UntilAsync(() => Task.FromResult(firstLine.IsCompleted), "the web UI prints its link", TimeSpan.FromMinutes(3));
        return await firstLine;
    }
}
