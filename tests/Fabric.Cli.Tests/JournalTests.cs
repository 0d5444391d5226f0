using System.Text.Json.Nodes;
using Fabric.Node.Tests;

namespace Fabric.Cli.Tests;

/// <summary>The commands that read a journal by themselves, with no agent there to ask.</summary>
public sealed class JournalTests : IDisposable
{
    private const string NoAgent = "/nonexistent.sock";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Info_says_what_is_in_the_journal()
    {
        await using var admin = await RunningAdmin.StartAsync();

        var text = await CliBinary.RunAsync(NoAgent, "journal", "info", "--journal", admin.JournalPath);
        var json = await CliBinary.RunAsync(NoAgent, "journal", "info", "--journal", admin.JournalPath, "-o", "json");

        Assert.Equal((0, ""), (text.ExitCode, text.Stderr));
        Assert.Contains("events     18, #1 to #18,", text.Stdout, StringComparison.Ordinal);
        Assert.Contains("dropped    no events", text.Stdout, StringComparison.Ordinal);
        Assert.Contains("kept       node/node-a since #1", text.Stdout, StringComparison.Ordinal);
        var journal = JsonNode.Parse(json.Stdout)!["journal"]!;
        Assert.Equal(18, journal["days"]!.AsArray().Sum(d => d!["events"]!.GetValue<long>()));
        Assert.Equal(2, journal["kinds"]!.AsArray().Single(k => k!["manifest"]!.GetValue<string>() == "attachment-ready/1")!["events"]!.GetValue<long>());
    }

    [Fact]
    public async Task Check_finds_a_changed_byte_and_says_where()
    {
        var journal = await CopyAsync();
        var intact = await CliBinary.RunAsync(NoAgent, "journal", "check", "--journal", journal);
        var bytes = await File.ReadAllBytesAsync(journal);
        bytes[bytes.AsSpan().IndexOf("\"web-0\""u8) + 1] ^= 0x01;
        await File.WriteAllBytesAsync(journal, bytes);

        var damaged = await CliBinary.RunAsync(NoAgent, "journal", "check", "--journal", journal);

        Assert.Equal((0, $"{journal} is intact: 18 events\n"), (intact.ExitCode, intact.Stdout));
        Assert.Equal(1, damaged.ExitCode);
        Assert.Contains("event  5    #5     port/4f1d3f3b0c5e/eth0  1", damaged.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bundle_leaves_a_container_by_standard_output()
    {
        var journal = await CopyAsync();
        var bundle = Path.Combine(_folder.FullName, "piped.gz");
        using var export = CliBinary.Start(NoAgent, "journal", "export", "-", "--journal", journal);
        await using (var file = File.Create(bundle))
            await export.StandardOutput.BaseStream.CopyToAsync(file);
        await export.WaitForExitAsync();
        var import = await CliBinary.RunAsync(NoAgent, "journal", "import", bundle, Path.Combine(_folder.FullName, "piped"));

        Assert.Equal((0, ""), (export.ExitCode, await export.StandardError.ReadToEndAsync()));
        Assert.Equal((0, ""), (import.ExitCode, import.Stderr));
    }

    [Fact]
    public async Task A_bundle_is_replayed_on_another_machine()
    {
        var journal = await CopyAsync();
        var bundle = Path.Combine(_folder.FullName, "bundle.gz");
        var there = Path.Combine(_folder.FullName, "there");

        var export = await CliBinary.RunAsync(NoAgent, "journal", "export", bundle, "--since", "#9", "--redact", "--journal", journal);
        var again = await CliBinary.RunAsync(NoAgent, "journal", "export", bundle, "--journal", journal);
        var import = await CliBinary.RunAsync(NoAgent, "journal", "import", bundle, there);
        var replay = await CliBinary.RunAsync(NoAgent, "replay", "--journal", Path.Combine(there, "journal.db"));

        Assert.Equal((0, ""), (export.ExitCode, export.Stderr));
        Assert.Contains("events #9 to #18, redacted", export.Stdout, StringComparison.Ordinal);
        Assert.Equal((1, $"fabric: {bundle} already exists\n"), (again.ExitCode, again.Stderr));
        Assert.Equal((0, ""), (import.ExitCode, import.Stderr));
        Assert.Contains($"FABRIC_JOURNAL={there}/journal.db", import.Stdout, StringComparison.Ordinal);
        Assert.Equal((0, ""), (replay.ExitCode, replay.Stderr));
        Assert.Contains("after 10 events, at #18", replay.Stdout, StringComparison.Ordinal);
        Assert.DoesNotContain("web-0", replay.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_an_agent_the_command_compacts_by_itself()
    {
        var journal = await CopyAsync();

        var wrong = await CliBinary.RunAsync(NoAgent, "journal", "compact", "--keep", "long", "--journal", journal);
        var run = await CliBinary.RunAsync(NoAgent, "journal", "compact", "--keep", "3d", "--max-size", "200MiB", "--journal", journal);
        var info = await CliBinary.RunAsync(NoAgent, "journal", "info", "--journal", journal);

        Assert.Equal(2, wrong.ExitCode);
        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Contains("dropped 0 events", run.Stdout, StringComparison.Ordinal);
        Assert.Contains("no snapshot of node/node-a covers them yet", run.Stdout, StringComparison.Ordinal);
        Assert.Contains("retention  3 d 0 h, 200.0 MiB", info.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replay_says_what_each_event_changed_and_stops_where_it_is_asked_to()
    {
        var journal = await CopyAsync();

        var run = await CliBinary.RunAsync(NoAgent, "replay", "--from", "#5", "--until", "#9", "--journal", journal);
        using var steps = CliBinary.Start(NoAgent, "replay", "--step", "--journal", journal);
        await steps.StandardInput.WriteAsync("\n3\nq\n");
        var stepped = await steps.StandardOutput.ReadToEndAsync();
        await steps.WaitForExitAsync();

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Contains("    default/web-0 eth0: stage absent → requested\n", run.Stdout, StringComparison.Ordinal);
        Assert.Contains("    pool/pods-v4: addresses held 0 → 1\n", run.Stdout, StringComparison.Ordinal);
        Assert.Contains("after 5 events, at #9", run.Stdout, StringComparison.Ordinal);
        Assert.Equal(["#1", "#2", "#5"], stepped.Split('\n').Where(l => l.StartsWith('#')).Select(l => l.Split(' ')[0]));
        Assert.Contains("after 5 events, at #5", stepped, StringComparison.Ordinal);
    }

    /// <summary>The sample node's journal, closed, where nobody writes it.</summary>
    private async Task<string> CopyAsync()
    {
        var copy = Path.Combine(_folder.FullName, "journal.db");
        await using var admin = await RunningAdmin.StartAsync();
        var path = admin.JournalPath;
        foreach (var suffix in (string[])["", "-wal"])
            File.Copy(path + suffix, copy + suffix);
        // Opening it for writing moves the log into the file.
        await using var journal = Actors.SqliteNodeJournal.Open(copy);
        return copy;
    }
}
