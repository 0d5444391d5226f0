using System.Diagnostics;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What one run of the command <c>fabric</c> left.</summary>
public sealed record ToolRun(int ExitCode, string Stdout, string Stderr)
{
    public JsonNode Json =>
        Stdout.Length > 0 ? JsonNode.Parse(Stdout)! : throw new InvalidOperationException($"fabric printed no answer, and ended with {ExitCode}:\n{Stderr}");

    public ToolRun MustEndWith(int code) =>
        ExitCode == code ? this : throw new InvalidOperationException($"fabric ended with {ExitCode}, not {code}:\n{Stdout}\n{Stderr}");

    public override string ToString() => $"{Stdout}{Stderr}exit code {ExitCode}";
}

/// <summary>The command <c>fabric</c>, given on a node.</summary>
public static class FabricTool
{
    private static readonly TimeSpan s_within = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Waits until a node's journal has a Service's endpoint. Such changes are journalled once a second, and an agent that is killed before begins
    /// without them.
    /// </summary>
    public static Task UntilJournalledAsync(EndToEndNode node, string service, string endpoint) => LabWait.UntilAsync(
        async () => (await RunAsync(node, "services", service, "--at", "now")).Stdout.Contains(endpoint, StringComparison.Ordinal),
        $"the journal has the endpoint {endpoint} of {service}", TimeSpan.FromSeconds(60));

    public static Task<ToolRun> RunAsync(EndToEndNode node, params string[] arguments) => RunAsync(StartInfo(node, arguments));

    public static ProcessStartInfo StartInfo(EndToEndNode node, string[] arguments)
    {
        var start = new ProcessStartInfo("nsenter", [$"--net={node.Namespace.NetnsPath}", Shipped.Tool, .. arguments]);
        start.Environment["FABRIC_JOURNAL"] = node.JournalPath;
        start.Environment["FABRIC_ADMIN_SOCKET"] = node.Options["admin-socket"];
        start.Environment["FABRIC_OVS_DB"] = node.Options["ovs-db"];
        start.Environment["FABRIC_OVS_RUN_DIR"] = node.Options["ovs-run-dir"];
        return start;
    }

    public static async Task<ToolRun> RunAsync(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using var deadline = new CancellationTokenSource(s_within);
        using var process = Process.Start(start)!;
        var stdout = process.StandardOutput.ReadToEndAsync(deadline.Token);
        var stderr = process.StandardError.ReadToEndAsync(deadline.Token);
        await process.WaitForExitAsync(deadline.Token);
        return new ToolRun(process.ExitCode, await stdout, await stderr);
    }
}
