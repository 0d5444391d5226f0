using System.Diagnostics;
using Fabric.Node.Tests;

namespace Fabric.Ui.Tests.Hosting;

/// <summary>Runs <c>fabric ui</c> as a process. The CLI replaces itself with the web UI's executable.</summary>
[Trait("Tier", "release")]
public sealed class CommandTests : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_command_prints_a_link_and_cleans_up_when_stopped()
    {
        await using var story = await UiFixture.CreateAsync();
        using var command = Start("fabric", "ui", "--journal", story.Path);

        var link = await LinkAsync(command);
        using var browser = new HttpClient();
        var page = await browser.GetStringAsync(link);
        await EndAsync(command);

        Assert.Contains("_framework/start.js", page, StringComparison.Ordinal);
        Assert.Equal("The link works once. Ctrl-C stops the web UI.\n", await command.StandardError.ReadToEndAsync());
        // The temporary folder is also the process's home directory.
        Assert.Empty(_folder.GetDirectories());
    }

    [Fact]
    public async Task The_command_reaches_a_remote_agent_through_kubectl()
    {
        await using var agent = await RunningAdmin.StartAsync(tellsJournal: true);
        var kubectl = Path.Combine(_folder.FullName, "kubectl");
        await File.WriteAllTextAsync(kubectl, $"""
            #!/bin/sh
            [ "$1" != auth ] || exec echo yes
            [ "$1" != get ] || exec echo fabric-node-a1 node-a
            echo "$@" >>{_folder.FullName}/asked
            exec {PathOf("fabric")} relay --admin-socket {agent.SocketPath}
            """);
        File.SetUnixFileMode(kubectl, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        File.CreateSymbolicLink(Path.Combine(_folder.FullName, "kubectl-fabric"), PathOf("fabric"));
        using var command = Start(Path.Combine(_folder.FullName, "kubectl-fabric"), "ui");

        var link = await LinkAsync(command);
        var asked = await File.ReadAllLinesAsync(Path.Combine(_folder.FullName, "asked"));
        await EndAsync(command);

        Assert.True(link.StartsWith("http://127.0.0.1:", StringComparison.Ordinal), link);
        Assert.All(asked, a => Assert.Equal("exec -n fabric-system -i fabric-node-a1 -c fabric-node -- fabric relay", a));
        Assert.Empty(_folder.GetDirectories("fabric-*"));
    }

    [Theory]
    [InlineData("there is no journal at /nonexistent.db; name one with --journal", "--journal", "/nonexistent.db")]
    [InlineData("--port 70000: a port is a number from 1 to 65535", "--port", "70000")]
    [InlineData("--since #12 is the number of an event in one journal: give a time", "--since", "#12")]
    public async Task Invalid_arguments_are_reported(string message, params string[] arguments)
    {
        using var command = Start("fabric", ["ui", .. arguments]);

        var errors = await command.StandardError.ReadToEndAsync().WaitAsync(s_timeout);

        Assert.Equal($"fabric: {message}\n", errors);
    }

    [SkippableFact]
    public async Task A_port_that_the_user_may_not_bind_is_reported()
    {
        Skip.IfNot(Environment.IsPrivilegedProcess, "only root can give up a capability");
        Skip.If(int.Parse(await File.ReadAllTextAsync("/proc/sys/net/ipv4/ip_unprivileged_port_start")) <= 80, "everybody may open port 80 here");
        await using var story = await UiFixture.CreateAsync();
        using var command = Start("/usr/bin/setpriv", "--bounding-set=-net_bind_service", "--inh-caps=-net_bind_service",
            PathOf("fabric"), "ui", "--journal", story.Path, "--port", "80");

        var output = await LinkAsync(command);
        command.Kill();

        Assert.Equal("fabric: port 80 can't be opened (Permission denied): choose another with --port, or omit the option\n", output);
    }

    private Process Start(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program.Contains('/') ? program : PathOf(program), arguments)
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        };
        start.Environment["TMPDIR"] = start.Environment["HOME"] = _folder.FullName;
        start.Environment["PATH"] = $"{_folder.FullName}:{start.Environment["PATH"]}";
        start.Environment.Remove("FABRIC_JOURNAL");
        return Process.Start(start)!;
    }

    /// <returns>The printed link, or the error output if there is none.</returns>
    private static async Task<string> LinkAsync(Process command) =>
        await command.StandardOutput.ReadLineAsync().WaitAsync(s_timeout) ?? await command.StandardError.ReadToEndAsync();

    private static string PathOf(string program) => Path.Combine(AppContext.BaseDirectory, program);

    private static async Task EndAsync(Process command)
    {
        using var kill = Process.Start("kill", ["-TERM", $"{command.Id}"]);
        using var deadline = new CancellationTokenSource(s_timeout);
        await command.WaitForExitAsync(deadline.Token);
    }
}
