using System.Diagnostics;
using System.IO.Compression;
using System.Net.Sockets;
using Fabric.CommandLine.Sources;
using Fabric.Node.Tests;

namespace Fabric.Cli.Tests;

public sealed class FailureTests
{
    [Fact]
    public async Task Without_an_agent_the_socket_and_what_to_do_are_named()
    {
        var run = await CliBinary.RunAsync("/nonexistent/admin.sock", "status");

        Assert.Equal((3, ""), (run.ExitCode, run.Stdout));
        Assert.Contains("no agent at /nonexistent/admin.sock: there is no such socket", run.Stderr, StringComparison.Ordinal);
        Assert.Contains("--journal", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_socket_that_a_killed_agent_left_is_told_apart()
    {
        var directory = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var path = Path.Combine(directory.FullName, "admin.sock");
            // Bound but never listening: to a client the same as a socket file without a process.
            using var dead = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            dead.Bind(new UnixDomainSocketEndPoint(path));

            var run = await CliBinary.RunAsync("/nonexistent.sock", "ports", "--admin-socket", path);

            Assert.Equal(3, run.ExitCode);
            Assert.Contains($"no agent at {path}: nothing listens on it", run.Stderr, StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("status", "200 OK")]
    [InlineData("status", "500 Internal Server Error")]
    [InlineData("events", "200 OK")]
    public async Task An_answer_that_is_cut_off_is_code_3_and_one_sentence(string command, string status)
    {
        await using var relay = new AdminRelay(() => Process.Start(
            new ProcessStartInfo("sh", ["-c", $@"read -r request; printf 'HTTP/1.1 {status}\r\nContent-Length: 99\r\n\r\n{{'"])
            {
                RedirectStandardInput = true, RedirectStandardOutput = true,
            })!);

        var run = await CliBinary.RunAsync(relay.Path, command);

        Assert.Equal(3, run.ExitCode);
        Assert.Matches("^fabric: the connection through kubectl ended before the answer was complete: .*\n$", run.Stderr);
    }

    [Theory]
    [InlineData("stat")]
    [InlineData("status", "--output", "xml")]
    [InlineData("status", "--nothing")]
    [InlineData("events", "--since", "soon")]
    [InlineData("events", "--limit", "0")]
    [InlineData("events", "--follow", "--until", "1m")]
    [InlineData("observe", "--journal", "/var/lib/fabric/traffic.db")]
    [InlineData("events", "--journal", "/etc/hostname", "--follow")]
    [InlineData("ports", "--node", "no such node")]
    [InlineData("ports", "--node", "node-b", "--all-nodes")]
    [InlineData("events", "--all-nodes", "--follow")]
    [InlineData("actors", "--all-nodes")]
    [InlineData("verify", "--node", "node-b", "--ovs-db", "unix:/nowhere")]
    [InlineData("journal", "check", "--node", "node-b")]
    [InlineData("journal", "compact", "--all-nodes")]
    [InlineData("node", "drain", "node-a", "--node", "node-b")]
    public async Task A_command_line_that_is_wrong_is_code_2_and_explained(params string[] arguments)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", arguments);

        Assert.Equal((2, ""), (run.ExitCode, run.Stdout));
        Assert.StartsWith("fabric: ", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_actor_that_is_not_there_is_named()
    {
        await using var admin = await RunningAdmin.StartAsync();

        var run = await CliBinary.RunAsync(admin.SocketPath, "actors", "port/nobody");

        Assert.Equal((1, ""), (run.ExitCode, run.Stdout));
        Assert.Contains("no actor 'port/nobody' is in memory on node-a", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("events")]
    [InlineData("ports")]
    [InlineData("policies")]
    [InlineData("services")]
    [InlineData("observe")]
    [InlineData("diff", "1m")]
    [InlineData("why", "default/a", "default/b")]
    [InlineData("trace", "default/a", "default/b")]
    [InlineData("journal", "info")]
    [InlineData("journal", "check")]
    [Trait("Tier", "release")]
    public async Task A_missing_journal_is_code_1_for_every_command(params string[] command)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", [.. command, "--journal", "/nonexistent/journal.db"]);

        Assert.Equal((1, ""), (run.ExitCode, run.Stdout));
        Assert.Contains("/nonexistent/journal.db", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_is_no_journal_is_code_1()
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", "events", "--journal", "/etc/hostname");

        Assert.Equal(1, run.ExitCode);
        Assert.StartsWith("fabric: ", run.Stderr, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bundle_in_the_place_of_a_journal_is_told_from_one()
    {
        var bundle = Path.GetTempFileName();
        await using (var gzip = new GZipStream(File.OpenWrite(bundle), CompressionLevel.Fastest))
            gzip.WriteByte(0);

        var run = await CliBinary.RunAsync("/nonexistent.sock", "events", "--journal", bundle);

        File.Delete(bundle);
        Assert.Equal(1, run.ExitCode);
        Assert.Contains($"fabric journal import {bundle} DIR", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("members")]
    [InlineData("mesh")]
    [InlineData("ports")]
    [InlineData("ips")]
    [InlineData("flows")]
    [InlineData("events")]
    [InlineData("journal")]
    [InlineData("journal", "info")]
    [InlineData("journal", "check")]
    [InlineData("journal", "export")]
    [InlineData("journal", "import")]
    [InlineData("journal", "compact")]
    [InlineData("verify")]
    [InlineData("replay")]
    [InlineData("version")]
    [InlineData("node")]
    [InlineData("node", "drain")]
    [InlineData("node", "undrain")]
    [InlineData("node", "remove")]
    [InlineData("upgrade")]
    [InlineData("upgrade", "finalize")]
    [InlineData("cidr")]
    [InlineData("cidr", "add")]
    [InlineData("network")]
    [InlineData("network", "create")]
    [InlineData("network", "list")]
    [InlineData("network", "delete")]
    [Trait("Tier", "release")]
    public async Task Help_of_each_command_has_an_example(params string[] command)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", [.. command, "--help"]);

        Assert.Equal(0, run.ExitCode);
        Assert.Contains($"Examples:\n  fabric {string.Join(' ', command)}", run.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_agent_that_stops_in_the_middle_of_an_answer_is_told()
    {
        await using var admin = await RunningAdmin.StartAsync();
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(120));
        using var process = CliBinary.Start(admin.SocketPath, "events", "--follow", "--limit", "1");
        Assert.NotNull(await process.StandardOutput.ReadLineAsync(deadline.Token));

        await admin.DisposeAsync();
        await process.WaitForExitAsync(deadline.Token);

        Assert.Equal(3, process.ExitCode);
    }
}
